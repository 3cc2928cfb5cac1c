import CairnKit
import FoundationEssentials
import SampleData

/// Sets up the institute's study, and the work that waits for its researcher and its officer.
struct DemoResearch: DemoSetup {
    let layout: DemoLayout
    let start: Date

    /// The title of the approved study.
    static let study = "Diabetes across the region"
    /// The members that approve it.
    static let sites = [DemoMember.hospital, .clinic, .institute]

    init(layout: DemoLayout) throws {
        self.layout = layout
        start = try layout.start()
    }

    /// Must precede the officer's enrolment.
    func defineRole() async throws {
        let officer = DemoUser.publicHealthOfficer
        try await layout.step("role-\(officer.role)") {
            do {
                try await DemoGovernance(layout: layout).define(
                    role: officer.role, like: .practitioner)
            } catch {
                // An interrupted run may already have defined the role; if so, enrolling succeeds.
                try await DemoPeople(layout: layout).enrol(officer)
            }
        }
        try await catchUp(.institute, with: .hospital)
    }

    func setUpStudy() async throws {
        // The institute keeps a registry of volunteers, and only clinical staff write records.
        try await layout.step("registrar") {
            try await layout.client(.institute).takeRole("practitioner")
        }
        async let isLoaded: Void = layout.step("registry", loadRegistry)
        for user in DemoUser.scientific {
            try await layout.step("staff-\(user.label)") { try await recordName(of: user) }
        }
        try await layout.step("study", propose)
        try await isLoaded
        try await concurrently(Self.sites) { member in
            try await layout.step("study-\(member.folder)") {
                try await catchUp(member, with: .institute)
                try await layout.run(["study", "approve", Self.study], at: member)
            }
            try await layout.step("research-forms-\(member.folder)") {
                try await recordForms(at: member)
            }
        }
    }

    /// Sets up everything that depends on the study and on the clinical demo data.
    func setUpWork() async throws {
        try await layout.step("research-choice") {
            try await layout.run(["study", "consent", "in"], as: try .named("patient"))
        }
        try await catchUp(.institute, with: .hospital)
        let parts: [@Sendable () async throws -> Void] = [
            setUpExtracts, setUpTrials, setUpPublicHealth, setUpGenomes, setUpIntake, setUpHL7v2,
            setUpImaging, setUpDocuments, setUpSignals, setUpSurveys,
            { try await layout.step("wearable", setUpDevices) },
        ]
        try await concurrently(parts) { try await $0() }
        // Models come last, because repeating a fit costs no privacy budget until the data changes.
        try await setUpModels()
    }

    private func propose() async throws {
        let studies = try await layout.client(.researcher).list("studies", at: "/api/v1/studies")
        guard !studies.contains(where: { $0["title"]?.string == Self.study }) else { return }
        try await layout.run(
            [
                "study", "propose", Self.study, "--purpose",
                "Who has type 2 diabetes, how well it is controlled, and which treatments help.",
                // Models on so few patients need this privacy budget. The yearly cap leaves room
                // for two small studies.
                "--budget", "8", "--sensitive", "all",
            ] + Self.sites.flatMap { ["--member", $0.name] }, as: .researcher)
    }

    /// Records the signed forms of a member's own patients. The main patient signs for herself.
    private func recordForms(at member: DemoMember) async throws {
        let client = try layout.client(member)
        var ids = (0..<DemoVolunteer.count).map(DemoVolunteer.id)
        if member != .institute {
            ids = try await client.list("entry", at: "/fhir/Patient?_count=200&_elements=meta")
                .compactMap { $0["resource"] }.filter { $0["meta"]?["source"] == nil }
                .compactMap { $0["id"]?.string }
                .filter { $0 != SampleStory.patientID(.main, at: .hospital) }
                .filter { $0 != SampleStory.patientID(.main, at: .clinic) }
        }
        try await client.post("research-forms", ["patients": ids, "answer": "in"])
    }

    private func loadRegistry() async throws {
        let client = try layout.client(.institute)
        let batch = 200
        for first in stride(from: 0, to: DemoVolunteer.count, by: batch) {
            let entries = (first..<first + batch).flatMap { DemoVolunteer($0, self).entries }
            let bundle = JSONObject.transaction(entries)
            try await client.send(.post, "/fhir", bundle.bytes, as: "application/fhir+json")
        }
    }
}
