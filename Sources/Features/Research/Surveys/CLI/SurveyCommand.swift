package import CairnKit
import FoundationEssentials

extension SurveysFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .researchers: [SurveyCommand.self]
    ]
}

struct SurveyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "survey", "Rate treatments and report side effects anonymously.",
        discussion: "See docs/guides/surveys.md.", examples: "list",
        subcommands: [Create.command, Close.self, List.self, GetToken.self, Answer.self])

    private static let warning = """
        Nobody can reply to an anonymous report. If you have a serious side effect, call your \
        doctor or the emergency number now.
        """

    private static func lines(_ survey: Survey) -> [String] {
        let question = survey.question
        return [
            "Survey \(survey.number): \(question.title) (\(survey.status.rawValue))",
            "  for " + (question.medicine.map { "patients dispensed \($0)" } ?? "all patients"),
            "  \(survey.answers) answers published; \(question.batch) are drawn at random "
                + "whenever \(question.poolSize) wait",
        ]
            + zip(question.options, survey.counts).map {
                "  \($0)" + (survey.answers > 0 ? ": \($1)" : "")
            }
    }

    struct Create: RouteCommand {
        static let configuration = CommandConfiguration(
            "survey create", "Open a survey, which is public and cannot change.",
            examples: #""Your stay with us""#)

        @Argument(help: "What patients are asked about.") var title: String
        @Option(help: "Ask only those who were dispensed this SYSTEM|CODE.") var medicine: String?
        @Option(help: "A side effect to offer; repeatable. Without any, patients rate from 1 to 5.")
        var effect: [String] = []
        @Option(help: "Publish answers this many at a time.")
        var batch = SurveyQuestion.batchDefault

        func call() throws -> PrintedCall {
            let body = SurveyQuestion(
                title: title, medicine: medicine, effects: effect, batch: batch)
            return try SurveyRoutes.create.call(body: body).printing(lines)
        }
    }

    struct Close: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "survey close", "Close a survey for good, and delete its unpublished answers.",
            discussion: "To correct a survey, close it and create another.", examples: "3")

        @Argument(help: "The survey's number.") var number: Int
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await server.withClient { client, _ in
                let id = try await client.answer(to: SurveyRoutes.list.call()).survey(number).id
                try await client.show(
                    SurveyRoutes.close.call(body: .init(survey: id)), output, lines)
            }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "survey list", "Show surveys and their results, without a wallet.",
            examples: "--server http://localhost:8080")

        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let list = try await SurveyList.fetch(from: server.address(nil))
            guard !output.json else { return Output.json(try canonicalJSON(list)) }
            if list.surveys.isEmpty { Output.error("this member has no surveys\n") }
            for line in list.surveys.flatMap(lines) { Output.line(line) }
        }
    }

    struct GetToken: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "survey token", "Get your one token for a survey.",
            discussion: "If it fails, keep the file and run the same command again.",
            examples: "3 --out stay.token")

        @Argument(help: "The survey's number.") var number: Int
        @Option(help: "The file that keeps the token.") var out: String
        @Option(help: "Members' checkpoint keys, to trust instead of your wallet's genesis.")
        var trust: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let trust = try trust.map(SnapshotChecking.trust)
            try await server.withClient { client, wallet in
                let survey = try await SurveyList.fetch(from: client.server).survey(number)
                try await survey.requireOnLedger(of: wallet.network, trust, client)
                if !FileManager.default.fileExists(atPath: out) {
                    try Token(for: survey).write(to: out, replaces: false)
                }
                var token = try Token.read(out)
                guard token.survey == survey.id else {
                    throw CommandFailure.usage(
                        "\(out) holds another survey's token", hint: "choose another path")
                }
                guard let blinded = token.blinded else { return }
                let response = try await client.answer(
                    to: SurveyRoutes.issue.call(body: .init(survey: survey.id, blinded: blinded)))
                do { try token.finalize(response.blindSignature, modulus: survey.modulus) } catch {
                    throw CommandFailure.unconfirmedKey("the signature does not fit the public key")
                }
                try token.write(to: out, replaces: true)
            }
            guard !output.json else { return Output.report(["file": out]) }
            Output.line(
                "saved \(out); to stay anonymous, answer on another day from another network")
            Output.line(warning)
        }
    }

    struct Answer: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "survey answer", "Spend a token on an answer, without a wallet.", discussion: warning,
            examples: "stay.token 4", "statin.token Headache Nausea")

        @Argument(help: "The token's file.") var file: String
        @Argument(help: "A rating from 1 (very poor) to 5, side effects, or None.")
        var choices: [String]
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let token = try Token.read(file)
            let address = try server.address(nil)
            guard let signature = token.signature else {
                throw CommandFailure.usage(
                    "\(file) is not signed yet", hint: "run `cairn survey token` with it again")
            }
            let list = try await SurveyList.fetch(from: address)
            guard list.surveys.contains(where: { $0.id == token.survey }) else {
                throw CommandFailure.unconfirmedKey("this node does not publish the token's key")
            }
            let body = SurveyAnswer(
                survey: token.survey, nonce: token.nonce, signature: signature, choices: choices)
            try await CairnHTTPClient.with(server: address, credentials: .none) { client in
                try await client.show(SurveyRoutes.answer.call(body: body), output) {
                    [$0.repeated ? "already used; the first answer counts" : "received", warning]
                }
            }
        }
    }
}

extension CommandFailure {
    fileprivate static func unconfirmedKey(_ message: String) -> CommandFailure {
        CommandFailure(
            .checkFailed, "unconfirmed-key", message,
            hint: "check --server; if it is right, an answer might identify you, so send none")
    }
}

extension SurveyList {
    /// Asks without credentials and on a connection of its own, to see what everybody sees.
    fileprivate static func fetch(from address: HTTPURL) async throws -> SurveyList {
        let list = try await CairnHTTPClient.with(server: address, credentials: .none) {
            try await $0.answer(to: SurveyRoutes.list.call())
        }
        guard list.isConsistent else {
            throw CommandFailure.unconfirmedKey("a survey has a second key, or one of another id")
        }
        return list
    }

    fileprivate func survey(_ number: Int) throws -> Survey {
        guard let found = surveys.first(where: { $0.number == number }) else {
            throw CommandFailure.usage(
                "this member has no survey \(number)", hint: "`cairn survey list` shows the numbers"
            )
        }
        return found
    }
}

extension Survey {
    fileprivate func requireOnLedger(
        of network: Digest, _ trust: ProofTrust?, _ client: CairnHTTPClient
    ) async throws {
        let proof = try await client.answer(to: SurveyRoutes.prove.call(body: .init(survey: id)))
            .proof
        var reason = "the proof is for something else"
        do {
            if try isProven(by: Hex.decode(proof) ?? [], in: network, trust: trust) { return }
        } catch { reason = (error as? ProofRefusal)?.message ?? "the proof is malformed" }
        throw CommandFailure.unconfirmedKey("the ledger does not confirm the key: \(reason)")
    }
}

extension Token {
    /// Many times its size.
    private static let fileBytesMax = 16 * 1_024

    fileprivate static func read(_ path: String) throws -> Token {
        let bytes = try FileWriting.read(path, bytesMax: fileBytesMax)
        do { return try JSONDecoder().decode(Token.self, from: Data(bytes)) } catch {
            throw CommandFailure.usage("\(path) is not a survey token", hint: "check the path")
        }
    }

    fileprivate func write(to path: String, replaces: Bool) throws {
        let file = try FileStreaming(path, replaces: replaces)
        try file.write(canonicalJSON(self))
        try file.finish()
    }
}
