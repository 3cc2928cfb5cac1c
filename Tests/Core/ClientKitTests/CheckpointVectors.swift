import ClientKit
import Crypto
import FoundationEssentials
import LedgerCore
import SwiftProtobuf

import struct LedgerCore.Digest

/// Proofs whose checkpoint was cosigned at times of the signers' choice, and proofs that are held
/// against a checkpoint that was kept.
enum CheckpointVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        try times(&list)
        try membersLeftOut(&list)
        try kept(&list)
        try ways(&list)
        return list.vectors
    }

    private static let old: UInt64 = 1_800_000_000
    private static let fresh: UInt64 = 1_800_000_200
    /// Between the two, in milliseconds.
    private static let asked: UInt64 = 1_800_000_100_000

    private static func ledger() throws -> ProofLedger {
        let ledger = try ProofLedger(memberCount: 3)
        for _ in 0..<5 { try ledger.append(try ledger.entry()) }
        return ledger
    }

    private static func times(_ list: inout ProofVectorList) throws {
        let ledger = try ledger()
        for (name, reason, seconds) in [
            ("one-fresh-line-among-old-ones", ProofRefusal.Reason.stale, [old, old, fresh]),
            ("two-fresh-lines-of-three", nil, [old, fresh, fresh]),
            ("one-line-from-the-far-future", .stale, [old, old, .max]),
            ("cosigned-in-the-far-future", nil, [.max, .max, .max]),
        ] {
            var proof = try ledger.proof(of: ledger.placed[4], write: 0)
            let checkpoint = try ledger.checkpoint(ledger.members, at: seconds)
            proof.checkpoint = Array(checkpoint.note.utf8).field
            list.add(
                name, reason, ProofFile.bytes(proof), trust: ledger.genesis.bytes,
                notBeforeMs: asked)
        }
    }

    /// Of five members three signed, one of them long ago. A proof that names three members alone
    /// makes two a quorum; the trusted keys know better.
    private static func membersLeftOut(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 1)
        var guests: [ProofLedger.Member] = []
        for _ in 0..<4 {
            let guest = ProofLedger.Member()
            var command = WireMembersCommand()
            command.admit = try guest.admission()
            // All who are members by then agree.
            try ledger.append(
                try ledger.transaction(
                    by: ledger.home.person, key: ledger.home.personKey, contract: "members",
                    command: Wire.encode(command), approvers: guests.map(\.personKey)))
            guests.append(guest)
        }
        try ledger.append(try ledger.entry())
        var proof = try ledger.proof(of: ledger.placed[4], write: 0)
        proof.membership.removeLast(2)
        let checkpoint = try ledger.checkpoint(
            [ledger.home, guests[0], guests[1]], at: [fresh, fresh, old])
        proof.checkpoint = Array(checkpoint.note.utf8).field
        let keys = ([ledger.home] + guests).map { ledger.noteKey($0).text }
        list.add(
            "members-left-out-to-look-fresh", .stale, ProofFile.bytes(proof),
            trust: Array(keys.joined(separator: "\n").utf8), notBeforeMs: asked)
    }

    /// Checkpoints of this log, of an earlier or later one, and of others.
    private static func kept(_ list: inout ProofVectorList) throws {
        let ledger = try ledger()
        let early = try ledger.proof(of: ledger.placed[4], write: 0)
        let whole = ledger.kept()
        try ledger.append(try ledger.entry())
        let stranger = try ProofLedger(memberCount: 1)
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?, since size: Int? = nil,
            proof early: WireProof? = nil, _ known: Checkpoint
        ) throws {
            var proof = try early ?? ledger.proof(of: ledger.placed[5], write: 0)
            if let size { proof.since = try ledger.since(size) }
            list.add(
                name, reason, ProofFile.bytes(proof), trust: ledger.genesis.bytes, known: known)
        }
        func fork(_ known: Checkpoint) -> Checkpoint {
            Checkpoint(origin: known.origin, size: known.size, root: Fresh.digest())
        }
        for size in [1, 4, 7, 11] {
            try add("goes-on-from-\(size)-kept-leaves", nil, since: size, ledger.kept(size))
        }
        try add("kept-checkpoint-is-the-proof-s", nil, proof: early, whole)
        try add("rolled-back-behind-a-kept-checkpoint", .rolledBack, proof: early, ledger.kept())
        try add("forked-since-a-kept-checkpoint", .forked, since: 7, fork(ledger.kept(7)))
        try add("forked-at-a-kept-checkpoint", .forked, proof: early, fork(whole))
        try add("kept-checkpoint-of-another-log", .otherLog, stranger.kept())
        try add("way-left-out", .consistencyMissing, ledger.kept(7))
        try add("way-from-another-size", .consistencyMissing, since: 6, ledger.kept(7))
    }

    private static func ways(_ list: inout ProofVectorList) throws {
        let ledger = try ledger()
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?, isKept: Bool = true,
            _ alter: (inout WireConsistency) -> Void
        ) throws {
            var proof = try ledger.proof(of: ledger.placed[4], write: 0)
            proof.since = try ledger.since(6)
            alter(&proof.since)
            list.add(
                name, reason, ProofFile.bytes(proof), trust: ledger.genesis.bytes,
                known: isKept ? ledger.kept(6) : nil)
        }
        try add("way-altered", .forked) { $0.path[0][3] ^= 1 }
        try add("way-cut", .forked) { $0.path.removeLast() }
        try add("way-with-a-step-more", .forked) { $0.path.append(Fresh.digest().bytes.field) }
        try add("way-without-a-step", .forked) { $0.path = [] }
        try add("way-of-half-digests", .pathMalformed) { $0.path[0].removeLast() }
        try add("way-of-64-steps", .pathMalformed) {
            $0.path = [[UInt8]](repeating: Fresh.digest().bytes, count: 64).map(\.field)
        }
        try add("way-that-nobody-asks-for", nil, isKept: false) { $0.path = [] }
    }
}

extension ProofLedger {
    /// The log as it was with its first `size` leaves, as somebody keeps it.
    func kept(_ size: Int? = nil) -> Checkpoint {
        let first = Array(leaves.prefix(size ?? leaves.count))
        return Checkpoint(
            origin: Checkpoint.origin(network: network, channel: ProofLedger.channel),
            size: UInt64(first.count), root: MerkleTree(leaves: first).root)
    }

    /// How the log goes on from there.
    func since(_ size: Int) throws -> WireConsistency {
        var log = LogTree()
        var tiles: [String: [Digest]] = [:]
        for tile in log.append(leaves) { tiles["\(tile.level)/\(tile.index)"] = tile.hashes }
        let known = tiles
        let reader = TileReader(size: UInt64(leaves.count)) { known["\($0)/\($1)"] }
        var since = WireConsistency()
        since.size = UInt64(size)
        since.path = try reader.consistency(from: UInt64(size))?.map { $0.bytes.field } ?? []
        return since
    }

    /// A checkpoint over all leaves, each signer's line with a time of its own.
    func checkpoint(_ signers: [Member], at seconds: [UInt64]) throws -> Checkpoint {
        var checkpoint = kept()
        for (member, seconds) in zip(signers, seconds) {
            checkpoint.signatures.append(
                try noteKey(member).sign(
                    checkpoint, timeSeconds: seconds, with: .ed25519(member.checkpointKey)))
        }
        return checkpoint
    }
}
