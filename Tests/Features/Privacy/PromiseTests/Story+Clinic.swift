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
        for fate in [Marker.Fate.kept, .labelled] {
            let item = marker("an invoice's item", fate)
            let billed = try await create(
                "Invoice",
                #""status":"issued",\#(subject),"#
                    + #""lineItem":[{"chargeItemCodeableConcept":{"text":"\#(item)"}}]"#)
            add(item, in: billed)
            let reason = marker("an appointment's reason", fate)
            let planned = try await create(
                "Appointment",
                #""status":"booked","description":"\#(reason)","start":"2090-03-01T12:00:00Z","#
                    + #""end":"2090-03-01T12:20:00Z","participant":[{"status":"accepted","#
                    + #""actor":{"reference":"Patient/\#(ada)"}}]"#)
            add(reason, in: planned)
            paths += ["/care/invoices/\(billed.id)", "/care/appointments/\(planned.id)"]
        }
        let recall = try await doctor.save(
            "/care/recalls",
            ["name": "All", "with": "Condition?", "without": "Immunization?", "months": "1"])
        paths += [
            recall, "/care/invoices/\(invoice.id)", "/care/visits/\(visit)/summary",
            "/care/stays/\(visit)", "\(chart)/reconcile", "/care/no-shows/\(booked)",
            "/care/documents/\(try await newest("DocumentReference").id)", "/care/book?q=Reed",
            "/patients/\(ada)/appointments", "/patients/\(ada)/new-message", "\(chart)/omitted",
        ]
        paths += ["move", "details", "certificate", "invoice", "bed", "round", "prevention"].map {
            "\(chart)/\($0)"
        }
    }
}
