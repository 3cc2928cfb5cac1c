import CLIKit
import CairnClient
import FHIR
import FoundationEssentials
import Identity
import SampleData

/// Sets up what a newcomer finds in the demo, through the commands and the API.
///
/// A finished step leaves a file and never runs again, so a restart does not undo what the user
/// did. A step that was interrupted runs again, and first looks for what it has done.
struct DemoStory {
    let layout: DemoLayout

    private var people: DemoPeople { DemoPeople(layout: layout) }

    /// The main patient's FHIR id at the clinic.
    private static let mainAtClinic = SampleStory.patientID(.main, at: .clinic)
    private static let personSystem = "urn:cairn:person"
    /// Finds the clinic's newest record about her.
    private static let lastWritten = "AllergyIntolerance?criticality=high&"
    private static let pollMs = 100
    /// Copies arrive in a second or two; this is half a minute or more.
    private static let pollsMax = 300

    func tell() async throws {
        try await step("emergency-doctor") { try await people.enrol(SampleStory.emergencyDoctor) }
        for user in DemoPeople.users {
            try await step("browser-key-\(user.label)") { try await people.addBrowserKey(of: user) }
        }
        let hospital = try await layout.client(.hospital).with { try await $0.ownMember() }
        let story = SampleStory(
            nowSeconds: Int(WallClock.nowMs() / 1_000), hospitalID: "\(hospital)")
        for part in story.parts {
            try await step(part.upload.name) {
                try await layout.client(try user(part.author))
                    .send(.post, "/fhir", part.upload.bundle, as: "application/fhir+json")
            }
        }
        try await step("clinic-account", openClinicAccount)
        for role in [SampleRole.fibrillation, .pregnancy] {
            try await step("share-\(role.rawValue)") { try await share(role) }
        }
        try await step("break-glass", breakGlass)
        try await step("proposal", propose)
        try await step("consent") { try await giveConsent(to: "\(hospital)") }
    }

    /// A step that fails does not stop the demo: in a folder from an earlier version, the user may
    /// have removed what it builds on.
    private func step(_ name: String, _ work: () async throws -> Void) async throws {
        let mark = "\(layout.finishedSteps)/\(name)"
        guard !FileManager.default.fileExists(atPath: mark) else { return }
        do {
            try await work()
            try FileManager.default.createDirectory(
                atPath: layout.finishedSteps, withIntermediateDirectories: true)
            try FileWriting.write([], to: mark)
        } catch {
            try Task.checkCancellation()
            let cause = CommandFailure(error).message
            Output.error(
                TerminalText.escaped("warning: step \(name) waits for the next start: \(cause)")
                    + "\n")
        }
    }

    /// Enrols the patient at the clinic with a key derived from her wallet, and connects both.
    private func openClinicAccount() async throws {
        let (patient, account) = (try user("patient"), SampleStory.clinicPatient)
        let clinic = DemoMember.clinic
        try? FileManager.default.removeItem(atPath: layout.wallet(account))
        try await run(
            [
                "portal", "key", clinic.name, "--person", account.person,
                "--member-server", layout.url(clinic), "--out", layout.wallet(account),
            ], as: patient)
        if try await !people.isEnrolled(account) { try await people.enrolWallet(of: account) }
        let staff = try layout.client(try user("clinic-doctor"))
        let target = "/fhir/Patient/\(Self.mainAtClinic)"
        let identifiers = try await staff.list("identifier", at: target)
        if !identifiers.contains(where: { $0["value"]?.string == account.person }) {
            let place = identifiers.firstIndex { $0["system"]?.string == Self.personSystem }
            let patch = """
                [{"op":"\(place == nil ? "add" : "replace")",\
                "path":"/identifier/\(place.map(String.init) ?? "-")",\
                "value":{"system":"\(Self.personSystem)","value":"\(account.person)"}}]
                """
            try await staff.send(.patch, target, patch.utf8, as: "application/json-patch+json")
        }
        try await run(["portal", "connect", clinic.name], as: patient)
    }

    /// Does nothing if she has an objection, or has ever consented to another member.
    private func giveConsent(to hospital: String) async throws {
        let account = SampleStory.clinicPatient
        let client = try layout.client(account)
        let rules = try await client.list(
            "entry", at: "/api/v1/consents?subject=\(Self.mainAtClinic)")
        let shares = try await layout.client(.clinic).list("shares", at: "/api/v1/shares")
        let objects = rules.contains { $0["resource"]?["provision"]?["type"]?.string == "deny" }
        let hasConsented = shares.contains {
            $0["opener"]?.string == account.person && $0["purpose"]?.string != "patrqt"
        }
        guard !objects, !hasConsented else { return }
        // Her own copies come first. Those that came under the consent go with its withdrawal.
        try await waitForCopies(as: try user("patient"))
        try await run(["consent", "give", Self.mainAtClinic, "--for", hospital], as: account)
        try await waitForCopies(as: try user("doctor"))
    }

    /// The clinic shares a patient with the hospital, which links them to its own on arrival.
    private func share(_ role: SampleRole) async throws {
        let (doctor, id) = (try user("clinic-doctor"), SampleStory.patientID(role, at: .clinic))
        let shares = try await layout.client(doctor).list("shares", at: "/api/v1/shares")
        guard !shares.contains(where: { $0["subject"]?.string?.hasSuffix(id) == true }) else {
            return
        }
        try await run(["share", id, "--with", DemoMember.hospital.name], as: doctor)
    }

    /// Opens a patient's records in an emergency, and reads them.
    private func breakGlass() async throws {
        let doctor = SampleStory.emergencyDoctor
        let id = SampleStory.patientID(.fibrillation, at: .hospital)
        let accesses = try await layout.client(.hospital)
            .list("emergencies", at: "/api/v1/emergencies")
        if !accesses.contains(where: { $0["person"]?.string == doctor.person }) {
            try await run(["emergency", "Patient/\(id)", "--reason", "unconscious"], as: doctor)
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
        try await DemoProcess.run(
            ["network", "role", "midwife", "--like", "nurse"] + layout.administrator(of: .clinic),
            in: layout.folder)
    }

    /// Waits until a reader at the hospital finds at least what the clinic holds of the patient.
    private func waitForCopies(as reader: SampleUser) async throws {
        func counts(as user: SampleUser) async throws -> [Int] {
            let id = SampleStory.patientID(.main, at: user.member)
            var counts: [Int] = []
            for search in ["Observation?", "MedicationRequest?status=active&", Self.lastWritten] {
                let found = try await layout.client(user)
                    .get("/fhir/\(search)patient=\(id)&_summary=count")
                counts.append(found?["total"]?.numberText.flatMap { Int($0) } ?? 0)
            }
            return counts
        }
        let atClinic = try await counts(as: SampleStory.clinicPatient)
        for _ in 0..<Self.pollsMax {
            if zip(try await counts(as: reader), atClinic).allSatisfy(>=) { return }
            try await Task.sleep(for: .milliseconds(Self.pollMs))
        }
        throw CommandFailure(
            .server, "cannot-start", "the clinic's records have not reached the hospital",
            hint: "see \(layout.log(.hospital))")
    }

    private func user(_ label: String) throws -> SampleUser {
        guard let user = DemoPeople.users.first(where: { $0.label == label }) else {
            throw CommandFailure(
                .server, "internal", "the sample has no \(label)", hint: "report this error")
        }
        return user
    }

    private func run(_ arguments: [String], as user: SampleUser) async throws {
        let options = [
            "--server", layout.url(DemoMember(user.member)), "--wallet", layout.wallet(user),
        ]
        try await DemoProcess.run(arguments + options, in: layout.folder)
    }
}
