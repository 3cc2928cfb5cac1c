import CairnKit
import FoundationEssentials
import SampleData

/// Sets up what a newcomer finds in the demo, through the commands and the API.
struct DemoStory {
    let layout: DemoLayout

    private var people: DemoPeople { DemoPeople(layout: layout) }

    /// The main patient's FHIR id at the clinic.
    private static let mainAtClinic = SampleStory.patientID(.main, at: .clinic)
    /// A search that finds the clinic's newest record about the main patient.
    private static let lastWritten = "AllergyIntolerance?criticality=high&"

    /// Chooses that every clinician reads every chart, so that a newcomer can look around.
    func openCharts() async throws {
        let choice = ["person", "policy", "--no-treating-only"]
        try await layout.step("open-charts") {
            try await layout.run(choice, as: DemoUser.named("privacy-officer"))
            try await layout.client(.clinic).takeRole("privacy-officer")
            try await layout.run(choice, at: .clinic)
        }
    }

    func tell() async throws {
        try await layout.step("emergency-doctor") { try await people.enrol(.emergencyDoctor) }
        try await concurrently(DemoUser.clinical) { user in
            try await layout.step("browser-key-\(user.label)") {
                try await people.addBrowserKey(of: user)
            }
        }
        let hospital = try await layout.client(.hospital).with { try await $0.ownMember() }
        let story = SampleStory(
            nowSeconds: Int(WallClock.nowMs() / 1_000), hospitalID: "\(hospital)")
        try await concurrently(story.parts) { part in
            try await layout.step(part.upload.name) {
                try await layout.client(try .named(part.author))
                    .send(.post, "/fhir", part.upload.bundle, as: "application/fhir+json")
            }
        }
        try await layout.step("clinic-account") { try await connection.connect() }
        try await concurrently([SampleRole.fibrillation, .pregnancy]) { role in
            try await layout.step("share-\(role.rawValue)") { try await share(role) }
        }
        try await layout.step("break-glass", breakGlass)
        try await layout.step("questionnaire", askQuestionnaire)
        try await layout.step("message", writeToCareTeam)
        try await layout.step("clinic-day", DemoDay(layout: layout, start: .now).setUp)
        try await layout.step("application", registerApplication)
        try await layout.step("access-limit") {
            try await layout.run(
                ["access-log", "limit", "--application-patients", "500"],
                as: DemoUser.named("privacy-officer"))
        }
        try await layout.step("proposal", propose)
        try await askTheHospital()
        guard layout.isFinished("clinic-account") else { return }
        try await layout.step("consent") { try await giveConsent(to: "\(hospital)") }
    }

    private var connection: DemoConnection {
        get throws {
            DemoConnection(
                layout: layout, patient: try DemoUser.named("patient"),
                atHome: SampleStory.patientID(.main, at: .hospital), atClinic: Self.mainAtClinic)
        }
    }

    /// Gives the main patient's consent for the hospital, unless she has given and withdrawn one.
    private func giveConsent(to hospital: String) async throws {
        let shares = try await layout.client(.clinic).list("shares", at: "/api/v1/shares")
        let account = shares.first { $0["purpose"]?.string == "patrqt" }?["opener"]?.string
        let hasConsented = shares.contains {
            $0["opener"]?.string == account && $0["purpose"]?.string != "patrqt"
        }
        guard !hasConsented else { return }
        // Wait for the copies shared at the patient's own request first. Copies that arrive under
        // the consent are removed when it is withdrawn.
        try await waitForCopies(as: try DemoUser.named("patient"))
        try await connection.giveConsent(to: hospital)
        try await waitForCopies(as: try DemoUser.named("doctor"))
    }

    /// The clinic shares a patient with the hospital, which links them to its own on arrival.
    private func share(_ role: SampleRole) async throws {
        let doctor = try DemoUser.named("clinic-doctor")
        let id = SampleStory.patientID(role, at: .clinic)
        let shares = try await layout.client(doctor).list("shares", at: "/api/v1/shares")
        guard !shares.contains(where: { $0["subject"]?.string?.hasSuffix(id) == true }) else {
            return
        }
        try await layout.run(
            ["share", id, "--with", DemoMember.hospital.name, "--include", "all"], as: doctor)
    }

    /// Lets a SMART application on this machine sign in at the hospital.
    private func registerApplication() throws {
        let path = DataDirectory(layout.data(.hospital)).clientsFile
        guard !FileSystem.exists(path) else { return }
        var registry = ClientRegistry()
        registry.clients = [
            OAuthClient(
                id: "demo", name: "Health diary", redirects: ["http://localhost/callback"],
                launch: nil, person: nil, keys: [])
        ]
        try FileSystem.write(registry.json(), to: path, mode: 0o600)
    }

    /// Opens a patient's records in an emergency, and reads them.
    private func breakGlass() async throws {
        let doctor = DemoUser.emergencyDoctor
        let id = SampleStory.patientID(.fibrillation, at: .hospital)
        let accesses = try await layout.client(.hospital)
            .list("emergencies", at: "/api/v1/emergencies")
        if !accesses.contains(where: { $0["person"]?.string == doctor.person }) {
            try await layout.run(
                ["emergency", "Patient/\(id)", "--reason", "unconscious"], as: doctor)
        }
        let client = try layout.client(doctor)
        for type in ["Condition", "MedicationRequest"] {
            _ = try await client.get("/fhir/\(type)?patient=\(id)")
        }
    }

    /// Gives the hospital's administrator something to vote on.
    private func propose() async throws {
        let clinic = try layout.client(.clinic)
        let proposals = try await clinic.with {
            try await $0.proposals(channel: DemoClient.channel)
        }
        let isProposed = proposals.contains { $0.proposer == "\(clinic.wallet.person)" }
        guard !isProposed else { return }
        try await layout.run(["network", "role", "midwife", "--like", "nurse"], at: .clinic)
    }

    /// Waits until a reader at the hospital finds at least what the clinic holds of the patient.
    private func waitForCopies(as reader: DemoUser) async throws {
        func count(_ search: String, as user: DemoUser) async throws -> Int {
            let id = SampleStory.patientID(.main, at: user.member == .clinic ? .clinic : .hospital)
            let found = try await layout.client(user)
                .get("/fhir/\(search)patient=\(id)&_summary=count")
            return found?["total"]?.numberText.flatMap { Int($0) } ?? 0
        }
        for search in [Self.lastWritten, "MedicationRequest?status=active&", "Observation?"] {
            let atClinic = try await count(search, as: try DemoUser.named("clinic-doctor"))
            try await waitUntil(
                "the clinic's records have not reached the hospital", log: layout.log(.hospital)
            ) { try await count(search, as: reader) >= atClinic }
        }
    }
}
