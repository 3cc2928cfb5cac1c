import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// `cairn disclose RECORD --only PATHS --out FILE`
struct DiscloseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disclose",
        abstract: "Save selected elements of a record with a proof, hiding the rest.",
        discussion: """
            The recipient can verify offline who signed these elements and when, and learns only \
            an upper bound on the number of hidden elements. The resource type is always included.

            Paths use FHIRPath syntax. A path includes everything below it, and every item of a \
            list unless it has a zero-based index. Omissions can change the meaning: include \
            `status` and modifier elements where the reader needs them.


            """,
        examples: """
              cairn disclose Observation/7f3a --only code valueQuantity --out bp.part
              cairn disclose Patient/7f3a --only name[0].family --out name.part
              cairn verify --disclosure bp.part --trust members.keys
            """)

    @Argument(help: "Type/ID, or a record id of 32 hexadecimal digits.") var record: String
    @Option(parsing: .upToNextOption, help: "Paths of the elements to disclose.") var only: [String]
    @Option(help: "The file to write.") var out: String
    @Option(help: "The record version (default: the latest).") var version: Int?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard !only.isEmpty else {
            throw ValidationError("specify the elements to disclose with --only")
        }
        if case .relative(_, _, nil) = ReferenceTarget(record) {
        } else if Identifier(hex: record) == nil {
            throw ValidationError("\(record) is neither Type/ID nor 32 hexadecimal digits")
        }
        if let version, version < 1 { throw ValidationError("--version must be at least 1") }
    }

    func run() async throws {
        let version = version.map { "&version=\($0)" } ?? ""
        let paths = only.flatMap { $0.split(separator: ",").map(String.init) }
        try await server.withClient { client, _ in
            // The whole record is fetched, and the elements are selected locally.
            let answer = try await client.send(
                ClientRequest(.get, "/api/v1/proofs/\(record)?opening=true\(version)"))
            let made = try DiscloseCommand.make(answer.body, only: paths)
            try FileWriting.write(made.file, to: out, isPrivate: true)
            guard output.json else {
                return Output.line(
                    "\(out): \(made.shown) elements shown, \(made.hidden) hidden, "
                        + "\(made.file.count) bytes")
            }
            Output.report([
                "file": out, "shown": made.shown, "hidden": made.hidden, "bytes": made.file.count,
            ])
        }
    }

    private static func make(
        _ proof: [UInt8], only paths: [String]
    ) throws -> DisclosureMaker.Made {
        do {
            return try DisclosureMaker.make(proof: proof, only: paths)
        } catch let problem as DisclosureMaker.Problem {
            switch problem {
            case .selection(let problem):
                throw CommandFailure.usage(problem.message, hint: problem.hint)
            case .notByElements:
                throw CommandFailure(
                    .usage, "not-by-elements",
                    "this version was signed as a whole and cannot be disclosed in part",
                    hint:
                        "write it again once version 2 of the records contract is active, or share "
                        + "the whole record with cairn proof --with-content")
            case .notOpened:
                throw CommandFailure(
                    .checkFailed, "opening-mismatch",
                    "the content from the server does not match the signed commitment",
                    hint: "run cairn verify on the node's data")
            }
        } catch is MalformedBytes {
            throw ClientError.unexpected(what: "the body is not a valid proof")
        }
    }
}
