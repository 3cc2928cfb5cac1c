import CairnKit

extension ResearchAnswer: ExpressibleByArgument {}

struct StudyConsentCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "study consent", "Show or change a patient's choices about research.",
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
    @OptionGroup var options: SigningOptions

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
        try await options.server.withClient { client, wallet in
            let id = if let id = patient.first { id } else { try await Self.own(client, wallet) }
            if let answer {
                try await client.sign(answer, about: study, for: id, wallet, options.channel)
            }
            let call = try StudyRoutes.choices.call(String(id.trimmingPrefix("Patient/")))
            try await client.show(call, options.output, Self.lines)
        }
    }

    private static func own(_ client: CairnHTTPClient, _ wallet: Wallet) async throws -> String {
        let target = "/fhir/Patient?identifier=\(Records.personSystem)%7C\(wallet.person)"
        let found = try await client.answer(to: .get(target))
        let patient = found.items("entry").compactMap { $0["resource"] }.first {
            $0.resourceType == "Patient"
        }
        guard let id = patient?["id"]?.string else {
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
        let patients = Set(patients).sorted()
        var total = FormsReport()
        try await options.server.withClient { client, _ in
            for start in stride(from: 0, to: patients.count, by: FormsRequest.patientsMax) {
                let some = Array(patients[start...].prefix(FormsRequest.patientsMax))
                let body = FormsRequest(patients: some, answer: answer?.rawValue, study: study)
                let result = try await client.answer(to: StudyRoutes.forms.call(body: body))
                total.recorded += result.recorded
                total.kept += result.kept
            }
        }
        guard !options.output.json else { return Output.json(try canonicalJSON(total)) }
        Output.line("forms recorded: \(total.recorded)")
        for id in total.kept { Output.line("Patient/\(id) keeps the choice that they signed") }
    }

    private static func lines(_ report: ChoicesReport) -> [String] {
        func source(_ paper: Bool?) -> String { paper == true ? " (paper form)" : "" }
        let general = report.choice + source(report.paper)
        var lines = ["all research: \(general); policy: \(report.policy.rawValue)"]
        if report.objection {
            lines.append("a consent rule refuses research: see cairn consent list")
        }
        for study in report.studies {
            let parts: [String?] = [
                study.id, study.takesPart ? "taking part" : "not taking part",
                "choice: \(study.choice)\(source(study.paper))",
                study.enrolled == true ? "enrolled" : nil,
                "uses: \(study.uses.count)", study.title,
            ]
            lines += [parts.compactMap { $0 }.joined(separator: "  "), "  " + study.budgetMeaning]
        }
        return lines
    }
}
