import ClientKit
import Crypto
import FoundationEssentials
import Identity
import LedgerCore

/// Proofs of ledgers on which a node, or its member, had other keys since (docs/design/ledger.md).
enum KeyVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        try stamps(&list)
        try checkpoints(&list)
        try certificates(&list)
        try refused(&list)
        try ofAnother(&list)
        return list.vectors
    }

    private static func replace(
        _ ledger: ProofLedger, version: UInt32 = 3, _ key: (inout WireKnownKey) throws -> Void
    ) throws -> UnverifiedTransaction {
        var command = WireMembersCommand()
        command.replaceKey.node = ledger.home.node.bytes.field
        try key(&command.replaceKey.key)
        return try ledger.transaction(
            by: ledger.home.person, key: ledger.home.personKey, contract: "members",
            command: Wire.encode(command), version: version)
    }

    private static func end(
        _ ledger: ProofLedger, _ key: (inout WireKnownKey) throws -> Void
    ) throws -> UnverifiedTransaction {
        var command = WireMembersCommand()
        command.endKey.node = ledger.home.node.bytes.field
        try key(&command.endKey.key)
        return try ledger.transaction(
            by: ledger.home.person, key: ledger.home.personKey, contract: "members",
            command: Wire.encode(command), version: 3)
    }

    private static func handedIn(
        _ transaction: UnverifiedTransaction, _ ledger: ProofLedger, under key: SigningKey
    ) throws -> Submission {
        try Submission(
            network: ledger.network, node: ledger.home.node, transactions: [transaction],
            signingWith: key)
    }

    /// What a node handed in before, between and after.
    private static func stamps(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 2)
        let old = ledger.home.nodeKey
        let new = SigningKey.ed25519(.init())
        func add(_ name: String, under key: SigningKey) throws {
            try ledger.append([try handedIn(try ledger.entry(), ledger, under: key)])
            try list.add(name, nil, on: ledger)
        }
        try ledger.append(try ledger.entry())
        let first = ledger.placed[0]
        try ledger.append(try replace(ledger) { $0.stamp = try new.publicKey().wire })
        try add("handed-in-under-a-key-that-was-replaced", under: old)
        try add("handed-in-under-the-next-key", under: new)
        let ended = try end(ledger) { $0.stamp = try old.publicKey().wire }
        try ledger.append([try handedIn(ended, ledger, under: new)])
        list.add(
            "handed-in-under-a-key-ended-since", nil,
            ProofFile.bytes(try ledger.proof(of: first, write: 0)), trust: ledger.genesis.bytes)
        try add("handed-in-after-the-old-key-ended", under: new)
        ledger.force(try handedIn(try ledger.entry(), ledger, under: old))
        try list.add("handed-in-under-an-ended-key", .submissionStamp, on: ledger)
    }

    /// Which key cosigns follows from the log up to the checkpoint.
    private static func checkpoints(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 2)
        let new = Curve25519.Signing.PrivateKey()
        try ledger.append(
            try replace(ledger) { $0.checkpoint = new.publicKey.rawRepresentation })
        try ledger.append(try ledger.entry())
        try list.add("checkpoint-under-a-key-that-was-replaced", .cosignatureInvalid, on: ledger)
        let name = "\(Checkpoint.origin(network: ledger.network, channel: ProofLedger.channel))"
        let key = NoteKey(
            name: "\(name)/\(ledger.home.id)", algorithm: .cosignature,
            publicKey: [UInt8](new.publicKey.rawRepresentation))
        try list.add("checkpoint-under-the-next-key", nil, on: ledger) { proof in
            var checkpoint = try Checkpoint(note: String(decoding: proof.checkpoint, as: UTF8.self))
            checkpoint.signatures[0] = try key.sign(
                checkpoint, timeSeconds: 1_800_000_100, with: .ed25519(new))
            proof.checkpoint = Array(checkpoint.note.utf8).field
        }
    }

    /// Certificates are compared with what the ledger names last.
    private static func certificates(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 2)
        let next = ProofLedger.Member()
        try ledger.append(
            try replace(ledger) {
                $0.transport = try SigningKey.p256(next.transportKey).publicKey().wire
            })
        try ledger.append(
            try replace(ledger) { $0.authority = (next.authority?.certificate.der ?? []).field })
        try ledger.append(try ledger.entry())
        func add(_ name: String, _ reason: ProofRefusal.Reason?, _ certificate: [UInt8]) throws {
            try list.add(name, reason, on: ledger) { proof in
                var proven = WireProvenCertificate()
                proven.node = ledger.home.node.bytes.field
                proven.certificate = certificate.field
                proof.certificates = [proven]
            }
        }
        try add("certificate-of-the-next-authority", nil, try next.certificate())
        try add(
            "certificate-of-an-authority-that-was-replaced", .certificateInvalid,
            try ledger.home.certificate(next.transportKey.publicKey))
        try add(
            "certificate-over-a-key-that-was-replaced", .certificateInvalid,
            try next.certificate(ledger.home.transportKey.publicKey))
    }

    /// A node's own member decides about its keys, and no other.
    private static func ofAnother(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 2)
        let other = ledger.members[1]
        var command = WireMembersCommand()
        command.replaceKey.node = ledger.home.node.bytes.field
        command.replaceKey.key.stamp = try SigningKey.ed25519(.init()).publicKey().wire
        let transaction = try ledger.transaction(
            by: other.person, key: other.personKey, contract: "members",
            command: Wire.encode(command), version: 3)
        ledger.force(try ledger.submission(other, [transaction]))
        try ledger.force(try ledger.entry())
        try list.add("key-replaced-by-another-member", .membershipInvalid, on: ledger)
    }

    /// What the rules refuse, in a log that a quorum signed all the same.
    private static func refused(_ list: inout ProofVectorList) throws {
        func add(
            _ name: String, _ make: (ProofLedger) throws -> UnverifiedTransaction
        ) throws {
            let ledger = try ProofLedger(memberCount: 2)
            try ledger.force(try make(ledger))
            try ledger.force(try ledger.entry())
            try list.add(name, .membershipInvalid, on: ledger)
        }
        let key = try SigningKey.ed25519(.init()).publicKey().wire
        try add("key-replaced-before-its-version") {
            try replace($0, version: 2) { $0.stamp = key }
        }
        try add("key-replaced-by-a-known-one") { ledger in
            try replace(ledger) { $0.stamp = try ledger.members[1].nodeKey.publicKey().wire }
        }
        try add("key-replaced-by-none") { try replace($0) { _ in } }
        try add("sealing-key-too-short") { try replace($0) { $0.sealing = [1, 2].field } }
        try add("key-ended-that-is-in-force") { ledger in
            try end(ledger) { $0.stamp = try ledger.home.nodeKey.publicKey().wire }
        }
    }
}
