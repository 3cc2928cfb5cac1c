@testable import NodeTestSupport

extension Story {
    /// The front desk's, cash desk's and ward's pages show what `chart` has written.
    func spendDay() async throws {
        let doctor = self[.doctor]
        let chart = "/care/patients/\(ada)"
        let visit = try await newest("Encounter").id
        let booked = try await newest("Appointment").id
        try await doctor.save("/care/visits/\(visit)/draft", ["note": "Unsigned"])
        let invoice = try await create("Invoice", #""status":"issued",\#(subject)"#)
        let recall = try await doctor.save(
            "/care/recalls",
            ["name": "All", "with": "Condition?", "without": "Immunization?", "months": "1"])
        paths += [
            recall, "/care/invoices/\(invoice.id)", "/care/visits/\(visit)/summary",
            "/care/stays/\(visit)", "/care/no-shows/\(booked)",
            "/care/documents/\(try await newest("DocumentReference").id)", "/care/book?q=Reed",
            "/patients/\(ada)/appointments", "/patients/\(ada)/new-message",
        ]
        paths += ["move", "details", "certificate", "invoice", "bed", "round", "prevention"].map {
            "\(chart)/\($0)"
        }
    }
}
