import Identity
import LedgerCore
import Testing

/// Who sees readers' names in AuditEvents.
extension ApplicationTests {
    @Test func readerNamesFollowThePolicyAndAreHiddenFromApplications() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let server = stage.server
        let own = WalletKey.generate()
        let officer = WalletKey.generate()
        let person = try await server.enrol(own, roles: [.patient])
        let decider = try await server.enrol(officer, roles: [.privacyOfficer])
        func link(_ person: Identifier) -> String {
            #","identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
        }
        let patient = try await Stage.create(server, "Patient", link(person))
        _ = try await Stage.create(
            server, "Practitioner", link(stage.person) + #","name":[{"text":"Ada Byron"}]"#)
        _ = try await server.send("GET", "/fhir/Patient/\(patient)", as: .wallet(stage.nurse))
        let path = "/fhir/AuditEvent?patient=\(patient)"
        for readers in ["role", "department", "name"] {
            var policy = WireAccessPolicy()
            policy.readers = readers
            try await server.demand(policy, by: decider, officer)
            let shown = try await server.send("GET", path, as: .wallet(own))
            #expect(shown.text.contains(#""display":"Ada Byron""#) == (readers == "name"))
        }
        try await server.demand(WireAccessPolicy(), by: decider, officer)

        let patients = Stage(
            server: server, nurse: own, person: person, patient: patient, other: stage.other,
            observation: stage.observation)
        let tokens = try await patients.exchange(
            try await patients.code(["scope": "patient/AuditEvent.rs"]))
        let token = try #require(tokens.json["access_token"] as? String, "\(tokens.text)")
        let shown = try await server.send("GET", path, as: .token(token))
        #expect(shown.text.contains("\(stage.person)") && !shown.text.contains("Ada Byron"))
    }
}
