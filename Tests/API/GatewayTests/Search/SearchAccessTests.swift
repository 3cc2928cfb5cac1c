import AccessAudit
import AccessPolicy
import Contracts
import FeatureKit
import Identity
import LedgerCore
import Testing

/// Chains and includes are reads like any other: audited, and within an application's scopes.
extension ApplicationTests {
    /// An organization, a patient of it with an encounter and a laboratory result, and a vital sign
    /// of another patient.
    private func visit() async throws -> Stage {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        try await stage.server.store(
            paragraphs: """
                {"resourceType":"Organization","id":"hop-clinic","name":"Hop"}

                {"resourceType":"Patient","id":"hop-ada","name":[{"family":"Hop"}],
                "managingOrganization":{"reference":"Organization/hop-clinic"}}

                {"resourceType":"Patient","id":"hop-bo","name":[{"family":"Hop"}],
                "managingOrganization":{"reference":"Organization/hop-clinic"}}

                {"resourceType":"Encounter","id":"hop-visit","status":"finished",
                "class":{"code":"hop"},"subject":{"reference":"Patient/hop-ada"}}

                {"resourceType":"Observation","id":"hop-lab","status":"final",
                "category":[{"coding":[{"code":"laboratory"}]}],"code":{"coding":[{"code":"hop"}]},
                "subject":{"reference":"Patient/hop-ada"},
                "encounter":{"reference":"Encounter/hop-visit"}}

                {"resourceType":"Observation","id":"hop-vital","status":"final",
                "category":[{"coding":[{"code":"vital-signs"}]}],"code":{"coding":[{"code":"hop"}]},
                "subject":{"reference":"Patient/hop-bo"},"focus":[{"reference":"Patient/hop-ada"}]}
                """)
        return stage
    }

    @Test(arguments: [
        ("Observation?encounter.class=hop", ["Encounter/hop-visit", "Observation/hop-lab"]),
        (
            "Observation?encounter:Encounter.patient.family=hop",
            ["Encounter/hop-visit", "Patient/hop-ada"]
        ),
        ("Observation?_id=hop-vital&focus:Patient.family=hop", ["Patient/hop-ada"]),
        ("Patient?_has:Observation:focus:code=hop", ["Observation/hop-vital", "Patient/hop-ada"]),
        ("Patient?_has:Observation:focus:code=hop&_summary=count", ["Observation/hop-vital"]),
        (
            "Organization?_has:Patient:organization:_has:Encounter:patient:class=hop",
            ["Encounter/hop-visit", "Patient/hop-ada"]
        ),
        ("Observation?_id=hop-vital&_include=Observation:focus", ["Patient/hop-ada"]),
        (
            "Organization?name=hop&_revinclude=Patient:organization"
                + "&_revinclude:iterate=Observation:patient",
            ["Patient/hop-ada", "Patient/hop-bo", "Observation/hop-lab", "Observation/hop-vital"]
        ),
        (
            "Observation?_filter=(patient re hop-ada and code eq hop) or not(_id ne hop-vital)"
                + "&_count=0",
            ["Observation/hop-lab", "Observation/hop-vital"]
        ),
        ("Patient/hop-ada/*", ["Encounter/hop-visit", "Observation/hop-lab"]),
        ("?_id=hop-visit,hop-vital", ["Encounter/hop-visit", "Observation/hop-vital"]),
    ])
    func eachHopAndIncludeIsAudited(_ search: String, _ audited: [String]) async throws {
        let stage = try await visit()
        let log = stage.server.node.access.log
        let before = log.count
        _ = try await stage.server.pages(of: search, as: .wallet(stage.nurse))
        let named = try log.receipts(after: before, limit: 100)
            .filter { [UInt8]($0.person) == stage.person.bytes }
            .flatMap(\.records).map { [UInt8]($0) }
        for reference in audited {
            #expect(named.contains(try stage.server.record(reference).bytes), "\(reference)")
        }
    }

    @Test func hopsAndIncludesStayWithinTheScopes() async throws {
        let stage = try await visit()
        func expect(_ scope: String, _ cases: KeyValuePairs<String, String>) async throws {
            let answer = try await stage.exchange(
                try await stage.code(["scope": "launch \(scope)", "launch": "hop-ada"]))
            let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
            try await stage.server.expectResults(cases, as: .token(token))
        }
        try await expect(
            "user/Observation.rs user/Encounter.rs",
            [
                "Observation?encounter.class=hop&_include=*": "hop-lab +hop-visit",
                "Observation?patient.family=hop": "",
                "Observation?_filter=patient.family eq hop": "",
                "Observation?patient.organization.name=hop": "",
                "Observation?code=hop&patient.gender:not=male": "",
                "?_id=hop-ada,hop-lab": "hop-lab", "Patient/hop-ada/*": "hop-lab hop-visit",
            ])
        try await expect(
            "user/Patient.rs user/Observation.rs?category=laboratory",
            [
                "Patient?_has:Observation:patient:code=hop": "hop-ada",
                "Patient?family=hop&_revinclude=*": "hop-ada hop-bo +hop-lab",
            ])
        // To read a type by id is not to search it.
        try await expect(
            "user/Patient.rs user/Observation.r",
            [
                "Patient?_has:Observation:patient:code=hop": "",
                "Patient?family=hop&_revinclude=Observation:patient": "hop-ada hop-bo",
            ])
        try await expect(
            "patient/*.rs",
            [
                "Observation?patient.family=hop": "hop-lab",
                "Patient?_has:Observation:focus:code=hop": "",
                "Patient?family=hop&_revinclude=*": "hop-ada +hop-lab +hop-visit",
                "Organization?name=hop&_revinclude=Patient:organization": "hop-clinic +hop-ada",
                "Organization?_has:Patient:organization:_id=hop-bo": "",
                "Patient/hop-bo/*": "",
                "Observation?_filter=patient re hop-bo or code eq hop": "hop-lab",
            ])
    }
}
