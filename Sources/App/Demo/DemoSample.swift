import CLIKit
import FHIR
import FoundationEssentials
import SampleData

/// Somebody who can log in to the demo.
struct DemoPerson {
    let name: String
    /// The role in everyday words, for example "doctor".
    let title: String
    /// The ledger's name for the role, for example "practitioner".
    let role: String
    let member: DemoMember
    let wallet: String
    /// A single-use login link for the console.
    let link: String
    /// For a patient, their FHIR id at `member`.
    let patient: String?
}

/// Fills a running demo network with patients and people. Every step can be repeated.
struct DemoSample {
    let layout: DemoLayout

    /// The sample's index files are far smaller than this.
    private static let fileBytesMax = 16 * 1024 * 1024

    private var manifest: String { "\(layout.sample)/\(SampleManifest.name)" }

    /// Generates the sample once and loads it. Loading it again stores nothing.
    func load(showingProgress: Bool) async throws {
        // The manifest is written last: a folder without it is left from an interrupted run.
        if !FileManager.default.fileExists(atPath: manifest) {
            try? FileManager.default.removeItem(atPath: layout.sample)
            try await run(["sample", "--out", layout.sample])
        }
        if showingProgress { Output.line("Loading sixty invented patients:") }
        for member in DemoMember.sampled {
            let command =
                ["load", "\(layout.sample)/\(member.kind)"] + layout.administrator(of: member)
            if showingProgress {
                Output.raw(Array("  \(DemoReport.padded(member.name))".utf8))
                try await DemoProcess(command, log: nil).waitForSuccess()
            } else {
                try await run(command)
            }
        }
    }

    /// Enrols the sample's people who are not on the ledger yet, and makes a login link for each.
    func enrolPeople() async throws -> [DemoPerson] {
        var enrolled: [DemoMember: String] = [:]
        for member in DemoMember.sampled {
            enrolled[member] = try await run(["person", "list"] + layout.administrator(of: member))
        }
        var people: [DemoPerson] = []
        for row in try rows() {
            let wallet = "\(layout.people)/\(row.label).wallet"
            if enrolled[row.member]?.firstRange(of: row.person) == nil {
                try await enrol(row, wallet: wallet)
            }
            let link = try await run(
                ["link", "--person", row.person] + layout.administrator(of: row.member))
            people.append(
                DemoPerson(
                    name: row.name, title: row.title, role: row.role, member: row.member,
                    wallet: wallet, link: String(link.prefix { !$0.isNewline }),
                    patient: row.role == "patient" ? try patientID(at: row.member) : nil))
        }
        return people
    }

    /// A login link for a member's administrator.
    func link(at member: DemoMember) async throws -> String {
        String(try await run(["link"] + layout.administrator(of: member)).prefix { !$0.isNewline })
    }

    private func enrol(_ row: Row, wallet: String) async throws {
        // A wallet whose owner is not on the ledger is left from an interrupted run.
        try? FileManager.default.removeItem(atPath: wallet)
        try await run([
            "wallet", "new", "--person", row.person, "--label", row.name, "--out", wallet,
            "--genesis", layout.genesis(row.member), "--server", layout.url(row.member),
        ])
        try await run(
            ["person", "enrol", "--wallet-public", wallet, "--role", row.role]
                + layout.administrator(of: row.member))
    }

    /// One line of the sample's list of people.
    private struct Row {
        let member: DemoMember
        let person, role, label, title, name: String

        init?(_ line: Substring) {
            let fields = line.split(separator: "\t").map(String.init)
            guard fields.count == 6,
                let member = DemoMember.sampled.first(where: { $0.kind == fields[0] })
            else { return nil }
            self.member = member
            (person, role, label) = (fields[1], fields[2], fields[3])
            (title, name) = (fields[4], fields[5])
        }
    }

    private func rows() throws -> [Row] {
        let path = "\(layout.sample)/\(SampleUser.page)"
        let bytes = try FileWriting.read(path, bytesMax: Self.fileBytesMax)
        return try String(decoding: bytes, as: UTF8.self).split(separator: "\n").map { line in
            guard let row = Row(line) else { throw damaged(path) }
            return row
        }
    }

    /// The patient who logs in is the first person in the manifest.
    private func patientID(at member: DemoMember) throws -> String {
        let bytes = try FileWriting.read(manifest, bytesMax: Self.fileBytesMax)
        let person = try? JSONDocument(parsing: bytes).root["persons"]?.elements.first { _ in true }
        let record = person?["patients"]?.elements.first { $0["member"]?.string == member.kind }
        guard let id = record?["id"]?.string else { throw damaged(manifest) }
        return id
    }

    private func damaged(_ path: String) -> CommandFailure {
        .usage("\(path) is damaged", hint: "remove \(layout.sample) and run `cairn demo` again")
    }

    @discardableResult
    private func run(_ arguments: [String]) async throws -> String {
        try await DemoProcess.run(arguments, in: layout.folder)
    }
}
