import ArgumentParser
import CLIKit
import CairnClient
import FHIR
import FHIRAPI
import Identity
import RecordStore

extension ResearchAnswer: ExpressibleByArgument {}

/// `cairn study consent`
struct StudyConsentCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration.study(
        "consent", "Show or change a patient's choices about research.",
        discussion: """
            A patient or guardian signs with their own key. With --paper, staff record forms that \
            patients signed; these never replace a choice that a patient signed online. \
            enrol and withdraw are for trials.
            """, examples: "", "in", "out --study 9c2e", "in --paper --patients-from ids.txt")

    /// A million ids of 64 characters.
    private static let fileBytesMax = 64 << 20

    @Argument(help: "The choice; without one, the choices and uses are shown.")
    var answer: ResearchAnswer?
    @Option(help: "One study; all research by default.") var study: String?
    @Option(help: "The Patient's id; your own by default. With --paper, any number.")
    var patient: [String] = []
    @Option(help: ArgumentHelp("With --paper: a file with one id a line.", valueName: "file"))
    var patientsFrom: String?
    @Flag(help: "Record signed paper forms, as staff.") var paper = false
    @OptionGroup var options: StudyOptions

    func validate() throws {
        guard study?.isEmpty != true, !patient.contains("") else {
            throw ValidationError("--study and --patient must not be empty")
        }
        guard paper || patient.count <= 1 && patientsFrom == nil else {
            throw ValidationError("several patients need --paper")
        }
        guard !paper || answer != nil && (patientsFrom != nil || !patient.isEmpty) else {
            throw ValidationError("--paper needs a choice, and --patient or --patients-from")
        }
    }

    func run() async throws {
        guard !paper else { return try await recordForms(of: patient + (try listed())) }
        try await options.run(Self.lines) { client in
            let id = if let id = patient.first { id } else { try await Self.own(client) }
            let segment = RequestTarget.segment(String(id.trimmingPrefix("Patient/")))
            let path = "/api/v1/patients/\(segment)/research"
            if let answer {
                try await client.sign(
                    path, JSONObject(["answer": answer.rawValue, "study": study]))
            }
            return try await client.get(path)
        }
    }

    private static func own(_ client: StudyClient) async throws -> String {
        let found = try await client.get(
            "/fhir/Patient?identifier=\(Records.personSystem)%7C\(client.wallet.person)")
        let patients = found.items("entry").compactMap { $0["resource"] }
            .filter { $0.text("resourceType") == "Patient" }
        guard let id = patients.first?.text("id") else {
            throw CommandFailure.usage("you have no Patient here", hint: "name one with --patient")
        }
        return id
    }

    private func listed() throws -> [String] {
        guard let file = patientsFrom else { return [] }
        let bytes = ByteOrderMark.dropped(try FileWriting.read(file, bytesMax: Self.fileBytesMax))
        guard !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) else {
            throw CommandFailure.usage(
                "\(file) is not UTF-8 text; it may be UTF-16", hint: "save it as UTF-8")
        }
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let ids = try lines.enumerated().compactMap { number, line -> String? in
            let words = line.split(whereSeparator: \.isWhitespace)
            guard let word = words.first?.trimmingPrefix("Patient/") else { return nil }
            guard words.count == 1, ReferenceTarget.isID(String(word)) else {
                throw CommandFailure.usage(
                    "\(file), line \(number + 1): this is not a Patient's id",
                    hint: "give one id a line")
            }
            return String(word)
        }
        guard !ids.isEmpty else {
            throw CommandFailure.usage("\(file) is empty", hint: "give one id a line")
        }
        return ids
    }

    private func recordForms(of patients: [String]) async throws {
        func lines(_ result: JSONView) -> [String] {
            let kept = result.items("kept").compactMap(\.string)
            return ["forms recorded: \(result.text("recorded"))"]
                + kept.map { "Patient/\($0) keeps the choice that they signed" }
        }
        let patients = Set(patients).sorted()
        try await options.run(lines) { client in
            var (recorded, kept) = (0, [String]())
            for start in stride(from: 0, to: patients.count, by: StudyRequest.patientsMax) {
                let some = Array(patients[start...].prefix(StudyRequest.patientsMax))
                let result = try await client.post(
                    "/api/v1/research-forms",
                    JSONObject(["patients": some, "answer": answer?.rawValue, "study": study]))
                recorded += Int(result.text("recorded")) ?? 0
                kept += result.items("kept").compactMap(\.string)
            }
            let total = JSONObject(["recorded": recorded, "kept": JSONList(kept)])
            return try JSONDocument(parsing: total.bytes).root
        }
    }

    private static func lines(_ standing: JSONView) -> [String] {
        func choice(_ json: JSONView) -> String {
            json.text("choice") + (json["paper"]?.bool == true ? " (paper form)" : "")
        }
        var lines = ["all research: \(choice(standing)); policy: \(standing.text("policy"))"]
        if standing["objection"]?.bool == true {
            lines.append("a consent rule refuses research: see cairn consent list")
        }
        return lines
            + standing.items("studies").flatMap { study -> [String] in
                let parts: [String?] = [
                    study.text("id"),
                    study["takesPart"]?.bool == true ? "taking part" : "not taking part",
                    "choice: \(choice(study))", study["enrolled"]?.bool == true ? "enrolled" : nil,
                    "uses: \(study.items("uses").count)", study.text("title"),
                ]
                return [
                    parts.compactMap { $0 }.joined(separator: "  "),
                    "  " + study.text("budgetMeaning"),
                ]
            }
    }
}
