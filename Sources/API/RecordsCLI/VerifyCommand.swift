import ArgumentParser
import CLIKit
import CairnClient
import FoundationEssentials
import LedgerCore

/// `cairn verify`
struct VerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check a proof, or a node's whole data directory, offline.",
        discussion: """
            With --data, everything a stopped node keeps is checked again, and no file is changed: \
            the chain with all its stamps and roots, the state, the catalogue, every fragment, \
            that each committed version can be rebuilt from fragments and is what its commitment \
            names, and the index. While a node runs on the directory the command ends with 2.

            With --proof, no server and no data directory is needed. The trust file has the \
            members' checkpoint keys, one on each line, as `cairn network keys` prints them; or it \
            is the network's genesis. It must have come by another way than the proof. With the \
            genesis alone, those who founded the network could show a log of their own: name a \
            witness outside of it as well. With --checkpoint, the proof's log must go on from a \
            checkpoint that was kept (a signed note, the text of \
            /api/v1/ledger/main/log/checkpoint); the proof shows that where it was asked for \
            with `cairn proof --since`.

            With --disclosure, a file that shows some elements of a record is checked like a \
            proof, and what it shows is printed.

            With --evidence, two signed statements that a node kept as contradictory are checked: \
            that one node signed both, and that both cannot be true. Where its keys were replaced \
            since the genesis, --proof names any newer proof of the ledger, which has them.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn verify --data ./data
                          cairn verify --proof patient.proof --trust members.keys
                          cairn verify --proof patient.proof --trust members.keys --record 0f3c…
                          cairn verify --proof p.proof --trust genesis.cairn --witness w.example+1…
                          cairn verify --proof p.proof --trust members.keys --checkpoint last.note
                          cairn verify --disclosure prescription.disclosure --trust members.keys
                          cairn verify --evidence height-9.evidence --trust genesis.cairn
                        """))

    @Option(help: "The data directory of a stopped node.")
    var data: String?

    @Option(help: "The proof file.")
    var proof: String?

    @Option(help: "The disclosure file.")
    var disclosure: String?

    @Option(help: "A file of members' checkpoint keys, or the genesis file.")
    var trust: String?

    @Option(
        help: ArgumentHelp(
            """
            KEY of a witness outside of the network that must have cosigned the proof's \
            checkpoint; may stand several times.
            """, valueName: "key"),
        transform: VerifyCommand.witnessKey)
    var witness: [NoteKey] = []

    @Option(help: "The record that the proof must be of, 32 hexadecimal digits.")
    var record: String?

    @Option(
        help: "Refuse a proof whose checkpoint or state is older, as 2026-01-31T08:00:00Z.",
        transform: VerifyCommand.instant)
    var notBefore: UInt64?

    @Option(help: "A checkpoint that was kept, a signed note: the proof's log must go on from it.")
    var checkpoint: String?

    @Option(help: "Evidence that a node wrote in DIR/evidence; --trust names the genesis.")
    var evidence: String?

    @OptionGroup package var keys: KeyOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        if evidence != nil {
            guard data == nil, disclosure == nil, trust != nil, !asksOfProof else {
                throw ValidationError(
                    "name --evidence FILE and --trust GENESIS, and --proof FILE where keys changed")
            }
            return
        }
        if data != nil {
            guard proof == nil, disclosure == nil, trust == nil, !asksOfProof else {
                throw ValidationError("name --data DIR alone, or --proof FILE and --trust FILE")
            }
            return
        }
        guard (proof == nil) != (disclosure == nil), trust != nil else {
            throw ValidationError(
                "name --data DIR, or --proof FILE or --disclosure FILE, and --trust FILE")
        }
        guard disclosure == nil || checkpoint == nil else {
            throw ValidationError("--checkpoint is about a proof")
        }
        if let record, Identifier(hex: record) == nil {
            throw ValidationError("--record has 32 hexadecimal digits, in lower case")
        }
    }

    /// Whether there is an option that is about a proof alone.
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
        let report = try ProofChecking.check(
            proof: proof, trust: trust, record: record, notBeforeMs: notBefore,
            known: try checkpoint.map(SnapshotChecking.checkpoint), witnesses: witness)
        if output.json {
            Output.json(ProofChecking.json(report))
        } else {
            for step in report.steps { Output.line("ok  \(step.name): \(step.value)") }
            Output.line("the proof holds")
        }
    }
}

extension VerifyCommand {
    /// A witness's key, as C2SP writes it.
    static func witnessKey(_ text: String) throws -> NoteKey {
        guard let key = try? NoteKey(text: text), key.algorithm == .cosignature else {
            throw ValidationError(
                "a witness's key is name+hash+base64 of algorithm 4, as the witness tells it")
        }
        return key
    }

    /// Milliseconds since 1970 of a moment in ISO 8601.
    static func instant(_ text: String) throws -> UInt64 {
        guard let date = try? Date(text, strategy: .iso8601), date.timeIntervalSince1970 >= 0 else {
            throw ValidationError("write the time as 2026-01-31T08:00:00Z")
        }
        return UInt64(date.timeIntervalSince1970 * 1_000)
    }
}
