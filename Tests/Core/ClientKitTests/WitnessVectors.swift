import ClientKit
import Crypto
import FoundationEssentials
import LedgerCore
import SwiftProtobuf

import struct LedgerCore.Digest

/// Proofs for those who ask for witnesses outside of the network, and the log that a founder signs
/// by itself, without the member that joined.
enum WitnessVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        try asked(&list)
        try lines(&list)
        try ownLog(&list)
        return list.vectors
    }

    /// Somebody who cosigns checkpoints, and belongs to no member.
    private struct Witness {
        let secret = Curve25519.Signing.PrivateKey()
        let name: String

        var key: NoteKey { key(.cosignature) }

        func key(_ algorithm: NoteKey.Algorithm) -> NoteKey {
            NoteKey(
                name: name, algorithm: algorithm,
                publicKey: [UInt8](secret.publicKey.rawRepresentation))
        }

        /// This witness's line on a checkpoint.
        func line(
            _ checkpoint: Checkpoint, _ algorithm: NoteKey.Algorithm = .cosignature
        ) throws -> NoteSignature {
            try key(algorithm).sign(
                checkpoint, timeSeconds: WitnessVectors.seconds, with: .ed25519(secret))
        }
    }

    /// When witnesses cosign. Members do so later.
    private static let seconds: UInt64 = 1_800_000_100
    private static let first = Witness(name: "witness.example/first")
    private static let second = Witness(name: "witness.example/second")

    /// A ledger that one member founded and another one joined, with a record.
    private static func ledger() throws -> (ProofLedger, guest: ProofLedger.Member) {
        let ledger = try ProofLedger(memberCount: 1)
        let guest = ProofLedger.Member()
        var command = WireMembersCommand()
        command.admit = try guest.admission()
        try ledger.append(try ledger.members(command))
        try ledger.append(try ledger.entry())
        return (ledger, guest)
    }

    /// A proof of the ledger's newest record under a checkpoint that both members signed.
    private static func proof(
        _ ledger: ProofLedger, _ guest: ProofLedger.Member
    ) throws -> (WireProof, Checkpoint) {
        var proof = try ledger.proof(of: ledger.placed[1], write: 0)
        let checkpoint = try ledger.checkpoint(
            [ledger.home, guest], at: [seconds + 9, seconds + 9])
        proof.checkpoint = Array(checkpoint.note.utf8).field
        return (proof, checkpoint)
    }

    private static func text(_ lines: [NoteSignature]) -> Data {
        Array(Checkpoint.lines(lines).utf8).field
    }

    private static func asked(_ list: inout ProofVectorList) throws {
        let (ledger, guest) = try ledger()
        let (whole, checkpoint) = try proof(ledger, guest)
        let both = [try first.line(checkpoint), try second.line(checkpoint)]
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?, _ lines: [NoteSignature],
            asking witnesses: [Witness], notBeforeMs: UInt64? = nil
        ) {
            var proof = whole
            proof.witnesses = text(lines)
            list.add(
                name, reason, ProofFile.bytes(proof), trust: ledger.genesis.bytes,
                notBeforeMs: notBeforeMs, witnesses: witnesses.map(\.key))
        }
        add("witnessed", nil, both, asking: [first])
        add("witnessed-by-both", nil, both, asking: [second, first], notBeforeMs: seconds * 1_000)
        add("witnesses-not-asked-for", nil, both, asking: [])
        add("witnessed-by-one-of-two", .witnessMissing, [both[0]], asking: [first, second])
        add("witnessed-by-nobody", .witnessMissing, [], asking: [first])
        add(
            "witnessed-before-the-time-asked-for", .stale, both, asking: [first],
            notBeforeMs: seconds * 1_000 + 1)
    }

    /// Lines that are none of the witness's over this checkpoint.
    private static func lines(_ list: inout ProofVectorList) throws {
        let (ledger, guest) = try ledger()
        let (whole, checkpoint) = try proof(ledger, guest)
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?, _ witnesses: Data, isAsked: Bool = true
        ) {
            var proof = whole
            proof.witnesses = witnesses
            list.add(
                name, reason, ProofFile.bytes(proof), trust: ledger.genesis.bytes,
                witnesses: isAsked ? [first.key] : [])
        }
        let good = text([try first.line(checkpoint)])
        let stranger = Witness(name: first.name)
        add(
            "witness-s-name-with-another-key", .witnessMissing,
            text([try stranger.line(checkpoint)]))
        add(
            "witness-s-line-of-algorithm-1", .witnessMissing,
            text([try first.line(checkpoint, .ed25519)]))
        add("witness-s-line-cut", .witnessMissing, good.dropLast())
        add("witness-s-line-beside-no-line", .witnessMissing, good + Data("x\n".utf8))
        add("no-line-that-nobody-asks-for", nil, Data([0xff]), isAsked: false)
        add("witness-s-line-beside-another-one", nil, text([try second.line(checkpoint)]) + good)
    }

    /// The founder signs a log in which nobody joined. The genesis alone does not tell it from the
    /// one that both members keep; their keys do, and the witness, who has seen that one.
    private static func ownLog(_ list: inout ProofVectorList) throws {
        let (ledger, guest) = try ledger()
        let (_, honest) = try proof(ledger, guest)
        let own = try ProofLedger(besides: ledger)
        try own.append(try own.entry())
        var proof = try own.proof(of: own.placed[0], write: 0)
        let genesis = ledger.genesis.bytes
        list.add("own-log-under-the-genesis-alone", nil, ProofFile.bytes(proof), trust: genesis)
        let keys = [ledger.home, guest].map { ledger.noteKey($0).text }
        list.add(
            "own-log-under-members-keys", .checkpointNotTrusted, ProofFile.bytes(proof),
            trust: Array(keys.joined(separator: "\n").utf8))
        list.add(
            "own-log-without-the-witness", .witnessMissing, ProofFile.bytes(proof), trust: genesis,
            witnesses: [first.key])
        proof.witnesses = text([try first.line(honest)])
        list.add(
            "own-log-with-the-witness-s-line-of-the-other", .witnessMissing,
            ProofFile.bytes(proof), trust: genesis, witnesses: [first.key])
    }
}
