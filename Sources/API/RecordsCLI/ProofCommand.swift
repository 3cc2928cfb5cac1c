import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR
import FeatureKit
import LedgerCore

/// `cairn proof RECORD --out FILE` and `cairn proof --state KIND ID --out FILE`
struct ProofCommand: AsyncParsableCommand {
    private static var entryText: StateEntryText { StateEntryText(Installation.contracts) }

    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "proof",
            abstract:
                "Save a proof of a record or a ledger state entry for offline verification.",
            discussion: """
                With --state, the proof shows the value or absence of a state entry. KIND is one \
                of \(entryText.kinds.map(\.rawValue).joined(separator: ", ")). ID is \
                hexadecimal, or `network` for the parameters.

                With --since, the proof shows that the log extends a saved checkpoint, given as a \
                file or a number of leaves. `cairn verify --checkpoint` requires such a proof.

                """,
            examples: """
                  cairn proof Patient/7f3a --out patient.proof
                  cairn proof Patient/7f3a --version 1 --with-content --out patient.proof
                  cairn proof Patient/7f3a --with-state --out newest.proof
                  cairn proof --state key 9c1e… --out key.proof
                  cairn proof --state key 9c1e… --height 1200 --out then.proof
                  cairn proof Patient/7f3a --since last.note --out patient.proof
                  cairn verify --proof patient.proof --trust members.keys
                """)
    }

    @Argument(help: "Type/ID, or a record id of 32 hexadecimal digits.") var record: String?

    @Option(
        parsing: .upToNextOption, help: "Prove a state entry instead of a record: KIND and ID.")
    var state: [String] = []

    @Option(help: "With --state: the block height (default: the latest).") var height: UInt64?
    @Option(help: "The file to write.") var out: String
    @Option(help: "The record version (default: the latest).") var version: Int?
    @Flag(help: "Include the content and its secret. Anyone with the proof can read it.")
    var withContent = false
    @Flag(help: "Include the record's state entry, which shows whether this version is the latest.")
    var withState = false

    @Option(
        help: "Prove that the log extends this checkpoint: a file or a number of leaves.")
    var since: String?

    @OptionGroup var ledger: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard (record == nil) != state.isEmpty else {
            throw ValidationError("specify either a record or --state KIND ID")
        }
        guard record != nil || version == nil && !withContent && !withState else {
            throw ValidationError("--version, --with-content and --with-state require a record")
        }
        guard height == nil || !state.isEmpty else {
            throw ValidationError("--height requires --state")
        }
        guard ledger.channel == CairnNode.channel || record == nil && height == nil && since == nil
        else {
            throw ValidationError("a private channel takes --state, without --height or --since")
        }
        guard target != nil else {
            throw ValidationError(
                record.map { "\($0) is neither Type/ID nor 32 hexadecimal digits" }
                    ?? "\(state.joined(separator: " ")) is not a valid state entry KIND and ID"
            )
        }
        if let version, version < 1 { throw ValidationError("--version must be at least 1") }
    }

    /// The path and query of the request for the proof.
    var target: String? {
        guard let record else { return stateTarget }
        if case .relative(_, _, nil) = ReferenceTarget(record) {
        } else if Identifier(hex: record) == nil {
            return nil
        }
        var parameters = [String]()
        if let version { parameters.append("version=\(version)") }
        if withContent { parameters.append("opening=true") }
        if withState { parameters.append("state=true") }
        let query = parameters.isEmpty ? "" : "?" + parameters.joined(separator: "&")
        return "/api/v1/proofs/\(record)\(query)"
    }

    /// The path of a state proof.
    private var stateTarget: String? {
        guard state.count == 2, let kind = Self.entryText.kind(named: state[0]) else {
            return nil
        }
        let isNetwork = kind == .parameters && state[1] == "network"
        guard isNetwork || !state[1].isEmpty, let id = Hex.decode(isNetwork ? "" : state[1]),
            kind.key(id) != nil
        else { return nil }
        let query = height.map { "?height=\($0)" } ?? ""
        return ledger.target("state-proof/\(state[0])/\(state[1])\(query)")
    }

    /// The path and query, with the size of the checkpoint that `--since` names.
    func request() throws -> String? {
        guard let target, let since else { return target }
        let size =
            if let size = UInt64(since), String(size) == since {
                size
            } else {
                try SnapshotChecking.checkpoint(since).size
            }
        return target + (target.contains("?") ? "&" : "?") + "since=\(size)"
    }

    func run() async throws {
        guard let target = try request() else { return }
        try await server.withClient { client, _ in
            let answer = try await client.send(ClientRequest(.get, target))
            let isOfMain = (try? ProofFile.read(answer.body)) != nil
            guard isOfMain || WireChannelProof(file: answer.body) != nil else {
                throw ClientError.unexpected(what: "the body is not a valid proof")
            }
            try FileWriting.write(answer.body, to: out, isPrivate: withContent)
            guard output.json else { return Output.line("\(out): \(answer.body.count) bytes") }
            Output.report(["file": out, "bytes": answer.body.count])
        }
    }
}
