import ArgumentParser
import CLIKit
import ClientKit
import FoundationEssentials
import LedgerCore
import NodeSupport

struct VerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "verify", "Verify a proof, or a node's whole data directory, offline.",
        discussion: """
            With --data, all data of a stopped node is verified without changing any file: the \
            chain with its signatures and roots, the state, the catalogue, every fragment and the \
            index. Each committed version is rebuilt from fragments and compared with its \
            commitment. If a node is running on the directory, the command exits with 2.

            With --proof, no server or data directory is needed. The trust file is either the \
            members' checkpoint keys, one per line as printed by `cairn network keys`, or the \
            network's genesis file. Obtain it independently of the proof. With only the genesis, \
            the founders could present a different log, so also specify an external witness. With \
            --checkpoint, the proof's log must extend a saved checkpoint (a signed note, from \
            /api/v1/ledger/main/log/checkpoint); request such a proof with `cairn proof --since`.

            With --disclosure, a disclosure file is verified like a proof, and the disclosed \
            elements are printed.

            With --evidence, the command verifies that one node signed both statements in an \
            evidence file and that they contradict each other. If that node's keys were replaced \
            since the genesis, pass any newer proof from the ledger with --proof to supply them.
            """, examples: "--data ./data", "--proof patient.proof --trust members.keys",
        "--proof patient.proof --trust members.keys --record 0f3c…",
        "--proof p.proof --trust genesis.cairn --witness w.example+1…",
        "--proof p.proof --trust members.keys --checkpoint last.note",
        "--disclosure prescription.disclosure --trust members.keys",
        "--evidence height-9.evidence --trust genesis.cairn")

    @Option(help: "The data directory of a stopped node.") var data: String?
    @Option(help: "The proof file.") var proof: String?
    @Option(help: "The disclosure file.") var disclosure: String?
    @Option(help: "A file of members' checkpoint keys, or the genesis file.") var trust: String?

    @Option(
        help: ArgumentHelp(
            """
            The key of an external witness that must have cosigned the proof's checkpoint; may be \
            repeated.
            """, valueName: "key"),
        transform: VerifyCommand.witnessKey)
    var witness: [NoteKey] = []

    @Option(help: "The expected record id, 32 hexadecimal digits.") var record: String?

    @Option(
        help: "Reject a checkpoint or state older than this, e.g. 2026-01-31T08:00:00Z.",
        transform: VerifyCommand.instant)
    var notBefore: UInt64?

    @Option(help: "A saved checkpoint (a signed note) that the proof's log must extend.")
    var checkpoint: String?
    @Option(help: "An evidence file from DIR/evidence; --trust must be the genesis file.")
    var evidence: String?
    @Option(help: "Require a public anchor: an EVM chain's JSON-RPC URL, or @FILE that holds it.")
    var anchorRPC: String?
    @Option(help: "The address of a member's anchor contract; obtain it like the trust file.")
    var anchorContract: String?
    @Option(help: "The blocks that make one final. (default: the chain's finalized block)")
    var anchorConfirmations: UInt64?
    @OptionGroup var keys: KeyOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        if anchorRPC != nil || anchorContract != nil || anchorConfirmations != nil {
            guard anchorRPC != nil, proof != nil, evidence == nil else {
                throw ValidationError("specify --anchor-rpc URL with --proof FILE")
            }
            let missing = [
                (trust, "--trust FILE (from `cairn network keys`)"),
                (anchorContract, "--anchor-contract ADDRESS (from `cairn anchor status`)"),
            ].filter { $0.0 == nil }.map(\.1)
            guard missing.isEmpty else {
                throw ValidationError(
                    "add \(missing.joined(separator: " and ")); ask a member that you trust, "
                        + "because anybody can found a network and anchor it")
            }
        }
        if evidence != nil {
            guard data == nil, disclosure == nil, trust != nil, !asksOfProof else {
                throw ValidationError(
                    "specify --evidence FILE and --trust GENESIS, plus --proof FILE if keys changed"
                )
            }
            return
        }
        if data != nil {
            guard proof == nil, disclosure == nil, trust == nil, !asksOfProof else {
                throw ValidationError(
                    "specify either --data DIR alone, or --proof FILE and --trust FILE")
            }
            return
        }
        guard (proof == nil) != (disclosure == nil), trust != nil else {
            throw ValidationError(
                "specify --data DIR, or --trust FILE with --proof FILE or --disclosure FILE")
        }
        guard disclosure == nil || checkpoint == nil else {
            throw ValidationError("--checkpoint cannot be used with --disclosure")
        }
        if let record, Identifier(hex: record) == nil {
            throw ValidationError("--record must be 32 lower-case hexadecimal digits")
        }
    }

    /// Whether an option was given that applies only to proofs.
    private var asksOfProof: Bool {
        record != nil || notBefore != nil || checkpoint != nil || !witness.isEmpty
    }

    func run() async throws {
        if let disclosure, let trust {
            return try DisclosureChecking.run(
                disclosure, trust, witnesses: witness, record: record, notBeforeMs: notBefore,
                output)
        }
        if let evidence, let trust {
            return try EvidenceChecking.run(evidence, trust, proof: proof, output)
        }
        if let data { return try await DataChecking.run(keys.directory(data), output) }
        guard let proof, let trust else { return }
        let (report, file) = try ProofChecking.check(
            proof: proof, trust: trust, record: record, notBeforeMs: notBefore,
            known: try checkpoint.map(SnapshotChecking.checkpoint), witnesses: witness)
        let anchor = try await publicAnchor(of: file)
        if output.json {
            Output.json(ProofChecking.json(report, publicAnchor: anchor))
        } else {
            for step in report.steps { Output.line("ok  \(step.name): \(step.value)") }
            if let anchor { Output.line("ok  public anchor: \(anchor)") }
            let scope = report.channel == "main" ? "" : " for the channel \(report.channel)"
            Output.line("the proof is valid\(scope)")
        }
    }
}

extension VerifyCommand {
    private func publicAnchor(of file: [UInt8]) async throws -> String? {
        guard let anchorRPC, let anchorContract else { return nil }
        guard let verifier = Installation.current.all((any PublicAnchorVerifier.Type).self).first
        else { throw ValidationError("this program was built without public anchors") }
        return try await verifier.check(
            verified: file, rpc: anchorRPC, contract: anchorContract,
            confirmations: anchorConfirmations)
    }

    /// A witness's key, as C2SP writes it.
    static func witnessKey(_ text: String) throws -> NoteKey {
        guard let key = try? NoteKey(text: text), key.algorithm == .cosignature else {
            throw ValidationError(
                "a witness key must have the form name+hash+base64, with algorithm 4")
        }
        return key
    }

    /// Milliseconds since 1970 of a moment in ISO 8601.
    static func instant(_ text: String) throws -> UInt64 {
        guard let date = try? Date(text, strategy: .iso8601), date.timeIntervalSince1970 >= 0 else {
            throw ValidationError("the time must have the form 2026-01-31T08:00:00Z")
        }
        return UInt64(date.timeIntervalSince1970 * 1_000)
    }
}
