import FHIR
import FHIRAPI
import Identity
import LedgerCore
import Testing

@testable import NodeTestSupport

/// Referrals and opinions between two members.
@Suite struct RequestTests {
    @Test func specialistsAnswerAndAReferredPatientIsRegistered() async throws {
        try await Site.withTwo { hospital, clinic in
            let heart = try await clinic.hire(.practitioner, "Hart")
            let lung = try await clinic.hire(.practitioner, "Lund")
            _ = try await clinic.hire(.nurse, "Osei")
            let doctor = try await hospital.hire(.practitioner, "Solberg")
            let page = try await doctor.save(
                "/care/register", [("given", markup), ("family", "Quill"), ("born", "1980-05-17")])
            try await opinions(
                page, doctor, heart, lung, colleague: try await hospital.hire(.practitioner))
            try await referral(page, doctor, to: clinic, lung)
        }
    }

    private func opinions(
        _ page: String, _ doctor: User, _ heart: User, _ lung: User, colleague: User
    ) async throws {
        for title in ["Tracing", "Unrelated"] {
            let file = Base64.encodeURL(Array("the \(title)".utf8))
            try await doctor.save(
                "/care\(page)/document", [("title", title), ("file", file), ("time", moment())])
        }
        let tracing = try await doctor.id("DocumentReference?description=Tracing")
        #expect(try await !doctor.page("/care\(page)/opinion", awaiting: "Lund").contains("Osei"))
        let sent = try await doctor.save(
            "/care\(page)/opinion",
            [
                ("to", heart.person), ("to", lung.person), ("topic", markup), ("question", markup),
                ("urgent", "yes"), ("attachments", "DocumentReference/\(tracing)"),
            ])
        var paths: [String] = []
        for specialist in [heart, lung] {
            #expect(try await specialist.page("/home", awaiting: "Quill").contains("Urgent"))
            let id = try await specialist.id(
                "ServiceRequest?performer:identifier=\(specialist.person)")
            paths.append("/care/requests/\(id)")
            #expect(
                try await specialist.page("/care/requests/\(id)", awaiting: "Tracing").contains(
                    escaped))
        }
        let (copy, document) = (
            try await heart.id("Patient"), try await heart.id("DocumentReference")
        )
        _ = try await heart.page(
            "/patients/\(copy)/records/DocumentReference/\(document)/files/0",
            awaiting: "the Tracing")
        #expect(try await !heart.page("/home").contains(paths[1]))
        #expect(try await heart.send(paths[1], [("answer", "Not mine")]).status == 409)
        #expect(try await heart.send(paths[0], []).status == 422)

        try await heart.save(paths[0], [("answer", "Operate " + markup)])
        #expect(try await !heart.page("/home").contains(paths[0]))
        _ = try await doctor.page("/home", awaiting: "1 of 2 answered")
        try await lung.save(paths[1], [("answer", "Wait and see")])
        let columns = try await doctor.page(sent, awaiting: "Wait and see").split(
            separator: "<article>")
        #expect(columns.count == 3)
        #expect(columns.contains { $0.contains("<h3>Hart, Clinic") && $0.contains("Operate") })
        #expect(try await !colleague.page(sent).contains("Wait and see"))
        #expect(try await colleague.send(sent + "/close", []).status == 403)
        try await doctor.save(sent + "/close", [])
        #expect(try await doctor.find("ServiceRequest?status=completed").count == 2)
        #expect(try await doctor.page(sent).contains("Wait and see"))
        #expect(try await !doctor.page("/home").contains("/care/requests/"))
    }

    private func referral(_ page: String, _ doctor: User, to clinic: Site, _ lung: User)
        async throws
    {
        let values = [
            ("to", "\(clinic.party.member)"), ("topic", "Asthma clinic"), ("question", markup),
        ]
        let sent = try await doctor.save("/care\(page)/referral", values)
        #expect(try await doctor.find("Organization").count == 1)
        _ = try await lung.page("/home", awaiting: "Asthma clinic")
        let request = try await lung.id("ServiceRequest?category=3457005")
        try await lung.save(
            "/care/requests/\(request)", [("outcome", "accepted"), ("answer", "Next week")])
        #expect(try await doctor.page(sent, awaiting: "Next week").contains("Accepted"))

        let copy = try await lung.id("Patient")
        let form = "/care/register?from=\(copy)"
        #expect(try await lung.page("/patients/\(copy)").contains(form))
        #expect(
            try await lung.send("/care/patients/\(copy)/allergy", [("none", "yes")]).status == 409)
        #expect(try await lung.page(form).contains(#"value="1980-05-17""#))
        let details = [("family", "Quill"), ("born", "1980-05-17"), ("clinician", lung.person)]
        let local = try await lung.save(form, details)
        #expect(try await lung.save(form, details) == local)
        let actions = try await lung.page("/patients/\(copy)")
        #expect(actions.contains("/care\(local)/note") && actions.contains("Close visit"))

        let mistaken = try await doctor.save("/care\(page)/referral", values)
        try await doctor.save(mistaken + "/close", [])
        #expect(try await doctor.find("ServiceRequest?status=revoked").count == 1)
    }
}
