import FHIR
import FHIRAPI
import Foundation
import Identity
import LedgerCore
import Testing

@testable import NodeTestSupport

/// Referrals and opinions between two members.
@Suite(.features) struct RequestTests {
    @Test func specialistsAnswerAndAReferredPatientIsRegistered() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let hospital = network[0]
            let clinic = network[1]
            let heart = try await clinic.enrol(.practitioner, name: "Hart")
            let lung = try await clinic.enrol(.practitioner, name: "Lund")
            _ = try await clinic.enrol(.nurse, name: "Osei")
            let doctor = try await hospital.enrol(.practitioner, name: "Solberg")
            let page = try await doctor.save(
                "/care/register",
                fields: [("given", markup), ("family", "Quill"), ("born", "1980-05-17")])
            try await opinions(
                page, doctor, heart, lung, colleague: try await hospital.enrol(.practitioner))
            try await referral(page, doctor, to: clinic, lung)
            try await letter(doctor, at: hospital, to: clinic)
        }
    }

    private func opinions(
        _ page: String, _ doctor: TestPerson, _ heart: TestPerson, _ lung: TestPerson,
        colleague: TestPerson
    ) async throws {
        for title in ["Tracing", "Unrelated"] {
            let file = Base64.encodeURL(Array("the \(title)".utf8))
            try await doctor.save(
                "/care\(page)/document",
                fields: [("title", title), ("file", file), ("time", moment())])
        }
        let tracing = try await doctor.id(of: "DocumentReference?description=Tracing")
        #expect(try await !doctor.wait("/care\(page)/opinion", for: "Lund").text.contains("Osei"))
        let sent = try await doctor.save(
            "/care\(page)/opinion",
            fields: [
                ("to", "\(heart.id)"), ("to", "\(lung.id)"), ("topic", markup),
                ("question", markup),
                ("urgent", "yes"), ("attachments", "DocumentReference/\(tracing)"),
            ])
        var paths: [String] = []
        for specialist in [heart, lung] {
            #expect(try await specialist.wait("/home", for: "Quill").text.contains("Urgent"))
            let id = try await specialist.id(
                of:
                    "ServiceRequest?performer:identifier=\(specialist.id)")
            paths.append("/care/requests/\(id)")
            #expect(
                try await specialist.wait("/care/requests/\(id)", for: "Tracing").text.contains(
                    escaped))
        }
        let copy = try await heart.id(of: "Patient")
        let document = try await heart.id(of: "DocumentReference")
        try await heart.wait(
            "/patients/\(copy)/records/DocumentReference/\(document)/files/0",
            for: "the Tracing")
        #expect(try await !heart.page("/home").contains(paths[1]))
        #expect(try await heart.post(paths[1], fields: [("answer", "Not mine")]).status == 409)
        #expect(try await heart.post(paths[0]).status == 422)

        try await heart.save(paths[0], fields: [("answer", "Operate " + markup)])
        #expect(try await !heart.page("/home").contains(paths[0]))
        try await doctor.wait("/home", for: "1 of 2 answered")
        try await lung.save(paths[1], fields: [("answer", "Wait and see")])
        let columns = try await doctor.wait(sent, for: "Wait and see").text.split(
            separator: "<article>")
        #expect(columns.count == 3)
        #expect(columns.contains { $0.contains("<h3>Hart, Clinic") && $0.contains("Operate") })
        #expect(try await colleague.page(sent).contains("Wait and see"))
        #expect(try await colleague.post(sent + "/close").status == 403)
        try await doctor.save(sent + "/close")
        #expect(try await doctor.find("ServiceRequest?status=completed").count == 2)
        #expect(try await doctor.page(sent).contains("Wait and see"))
        #expect(try await !doctor.page("/home").contains("/care/requests/"))
    }

    private func referral(
        _ page: String, _ doctor: TestPerson, to clinic: TestMember, _ lung: TestPerson
    )
        async throws
    {
        let values = [
            ("to", "\(clinic.id)"), ("topic", "Asthma clinic"), ("question", markup),
        ]
        let sent = try await doctor.save("/care\(page)/referral", fields: values)
        #expect(try await doctor.find("Organization").count == 1)
        try await lung.wait("/home", for: "Asthma clinic")
        let request = try await lung.id(of: "ServiceRequest?category=3457005")
        try await lung.save(
            "/care/requests/\(request)", fields: [("outcome", "accepted"), ("answer", "Next week")])
        #expect(try await doctor.wait(sent, for: "Next week").text.contains("Accepted"))

        let copy = try await lung.id(of: "Patient")
        let form = "/care/register?from=\(copy)"
        #expect(try await lung.page("/patients/\(copy)").contains(form))
        #expect(
            try await lung.post("/care/patients/\(copy)/allergy", fields: [("none", "yes")]).status
                == 409)
        #expect(try await lung.page(form).contains(#"value="1980-05-17""#))
        let details = [("family", "Quill"), ("born", "1980-05-17"), ("clinician", "\(lung.id)")]
        let local = try await lung.save(form, fields: details)
        #expect(try await lung.save(form, fields: details) == local)
        let actions = try await lung.page("/patients/\(copy)")
        #expect(actions.contains("\(local)?write=note") && actions.contains("Close visit"))

        let mistaken = try await doctor.save("/care\(page)/referral", fields: values)
        try await doctor.save(mistaken + "/close")
        #expect(try await doctor.find("ServiceRequest?status=revoked").count == 1)
    }

    private func letter(_ doctor: TestPerson, at hospital: TestMember, to clinic: TestMember)
        async throws
    {
        let ada = try await hospital.enrolPatient("41")
        try await hospital.put(
            "Condition", "c", #","subject":{"reference":"Patient/41"},"code":{"text":"Gout"}"#)
        let sent = try await doctor.save(
            "/care/patients/41/referral",
            fields: [("to", "\(clinic.id)"), ("topic", "Rash"), ("question", "Cause?")])
        try await hospital.put(
            "AllergyIntolerance", "a",
            #","patient":{"reference":"Patient/41"},"criticality":"high","code":{"text":"Latex"}"#)
        let printed = try await doctor.page(sent).components(separatedBy: "print-only")[1]
        #expect(printed.contains("Latex · high risk") && printed.contains("Gout"))
        try await ada.forbidExports(of: "41")
        let parts = try await doctor.page(sent).components(separatedBy: "print-only")
        #expect(parts[0].contains("Not printed: Latex · high risk (the patient objects); Gout"))
        #expect(!parts[1].contains("Latex") && !parts[1].contains("Gout"))
        #expect(parts[1].contains("Some are withheld. Ask the patient."))
    }

    @Test func aLetterStatesOtherMembersAllergies() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let doctor = try await network[0].enrol(.practitioner, name: "Solberg")
            let clinician = network[1].administrator
            let details = [("given", "Maren"), ("family", "Quill"), ("born", "1980-05-17")]
            let there = try await clinician.save("/care/register", fields: details)
            try await clinician.save("/care\(there)/allergy", ["substance": "Penicillin"])
            _ = try await network[1].share(
                patient: String(there.trimmingPrefix("/patients/")), with: network[0])
            try await doctor.wait("/fhir/AllergyIntolerance", for: "Penicillin")
            let here = try await doctor.save(
                "/care/register?from=\(try await doctor.id(of: "Patient"))",
                fields: details + [("clinician", "\(doctor.id)")])
            let sent = try await doctor.save(
                "/care\(here)/referral",
                fields: [("to", "\(network[1].id)"), ("topic", "Rash"), ("question", "Cause?")])
            let parts = try await doctor.page(sent).components(separatedBy: "print-only")
            #expect(parts[0].contains("Some allergies are not attached"))
            #expect(parts[1].contains("Penicillin"))
        }
    }
}
