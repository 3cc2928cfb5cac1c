import ClientKit
import LedgerCore

/// Version 5 of members: etcd orders, founders are struck, and the quorum changes.
enum ConsensusVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        try ordering(&list)
        try forged(&list)
        try quorum(&list)
        try founded(&list)
        return list.vectors
    }

    private static let endpoints = ["https://etcd-1.example.org:2379", "http://[::1]:2379"]
    private static let etcd = Act.useEtcd(endpoints)

    private static func ordering(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 3)
        try ledger.append(try ledger.vote(etcd))
        try ledger.append(try ledger.entry())
        try list.add("moved-to-etcd", nil, on: ledger)
        try ledger.append(try ledger.vote(Act.strike(ledger.members[2].id)))
        try ledger.append(try ledger.entry())
        try list.add("founder-struck-on-etcd", nil, on: ledger, cosigners: 2)
        try list.add("struck-founder-cosigns", .cosignatureInvalid, on: ledger)
    }

    /// What the rules refuse, in a log that a quorum signed all the same.
    private static func forged(_ list: inout ProofVectorList) throws {
        let twoThirds = Act.setQuorum(.twoThirds)
        let cases: [(String, (ProofLedger) throws -> [UnverifiedTransaction])] = [
            ("etcd-by-one-of-three", { [try $0.vote(etcd, by: 1)] }),
            ("etcd-in-version-4", { [try $0.vote(etcd, version: 4)] }),
            ("etcd-twice", { [try $0.vote(etcd), try $0.vote(etcd)] }),
            ("etcd-without-endpoints", { [try $0.vote(Act.useEtcd([]))] }),
            ("etcd-endpoint-twice", { [try $0.vote(Act.useEtcd(endpoints + endpoints))] }),
            ("etcd-endpoint-with-a-path", { [try $0.vote(Act.useEtcd(["https://a/v3"]))] }),
            ("etcd-port-65536", { [try $0.vote(Act.useEtcd(["https://a:65536"]))] }),
            ("etcd-port-with-a-zero", { [try $0.vote(Act.useEtcd(["https://a:02379"]))] }),
            ("quorum-by-one-of-three", { [try $0.vote(twoThirds, by: 1)] }),
            ("quorum-in-version-4", { [try $0.vote(twoThirds, version: 4)] }),
            ("quorum-unchanged", { [try $0.vote(Act.setQuorum(.majority))] }),
            ("quorum-unknown", { [try $0.vote(Act.setQuorum(.UNRECOGNIZED(2)))] }),
        ]
        for (name, transactions) in cases {
            let ledger = try ProofLedger(memberCount: 3)
            for transaction in try transactions(ledger) { try ledger.force(transaction) }
            try ledger.force(try ledger.entry())
            try list.add(name, .membershipInvalid, on: ledger)
        }
        let alone = try ProofLedger(memberCount: 1)
        try alone.append(try alone.vote(etcd))
        try alone.append(try alone.entry())
        let subject = alone.placed[1]
        try alone.force(try alone.vote(Act.strike(alone.home.id)))
        list.add(
            "last-member-leaves", .membershipInvalid,
            ProofFile.bytes(try alone.proof(of: subject, write: 0)), trust: alone.genesis.bytes)
    }

    private static func quorum(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 3)
        try ledger.append(try ledger.entry())
        let subject = ledger.placed[0]
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?, cosigners: Int, trust: [UInt8]? = nil,
            notBeforeMs: UInt64? = nil, alter: (inout WireProof) throws -> Void = { _ in }
        ) throws {
            var proof = try ledger.proof(of: subject, write: 0, cosigners: cosigners)
            try alter(&proof)
            list.add(
                name, reason, ProofFile.bytes(proof), trust: trust ?? ledger.genesis.bytes,
                notBeforeMs: notBeforeMs)
        }
        let intent = try ledger.vote(Act.setQuorum(.twoThirds)).intent.bytes
        try ledger.append(try ledger.approvals(Act.propose(intent), by: ledger.home))
        try add("two-thirds-only-proposed", nil, cosigners: 2)
        let approval = Act.approve(Intent.id(of: intent))
        try ledger.append(
            try ledger.approvals(approval, by: ledger.members[1]), of: ledger.members[1])
        try add("two-thirds-met", nil, cosigners: 3)
        try add("two-thirds-missed", .quorumMissing, cosigners: 2)
        try add("two-thirds-with-an-old-line", .stale, cosigners: 2, notBeforeMs: ledger.nowMs) {
            var checkpoint = try ledger.checkpoint(cosigners: 2)
            let last = ledger.members[2]
            checkpoint.signatures.append(
                try ledger.noteKey(last).sign(
                    checkpoint, timeSeconds: 1, with: .ed25519(last.checkpointKey)))
            $0.checkpoint = Array(checkpoint.note.utf8).field
        }
        let keys = ledger.members.map { ledger.noteKey($0).text + "\n" }.joined()
        let plain = Array(keys.utf8)
        let strict = Array((keys + "quorum two-thirds\n").utf8)
        try add("two-thirds-missed-under-keys", .quorumMissing, cosigners: 2, trust: plain)
        try add("two-thirds-of-trusted-keys", nil, cosigners: 3, trust: strict)
        // Only the trust file holds against a prover who omits the vote.
        try add("two-thirds-vote-omitted", nil, cosigners: 2, trust: plain) { $0.membership = [] }
        try add("two-thirds-asked-for", .checkpointNotTrusted, cosigners: 2, trust: strict) {
            $0.membership = []
        }
        try ledger.append(try ledger.vote(Act.setQuorum(.majority)))
        try add("majority-again", nil, cosigners: 2)
    }

    private static func founded(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 6) { body in
            body.channels[0].ordering = .etcd
            body.channels[0].endpoints = endpoints
            body.parameters.quorum = .twoThirds
        }
        try ledger.append(try ledger.entry())
        try list.add("founded-on-etcd", nil, on: ledger, cosigners: 5)
        try list.add("exactly-two-thirds", .quorumMissing, on: ledger, cosigners: 4)
    }
}

extension ProofLedger {
    /// A command about members, which the administrators of the first members sign; all by default.
    func vote(
        _ command: [UInt8], by count: Int = .max, version: UInt32 = 5
    ) throws -> UnverifiedTransaction {
        try transaction(
            by: home.person, key: home.personKey, contract: "members", command: command,
            version: version, approvers: members.prefix(count).dropFirst().map(\.personKey))
    }

    /// A command about a proposal, by a member's administrator.
    func approvals(_ command: [UInt8], by member: Member) throws -> UnverifiedTransaction {
        try transaction(
            by: member.person, key: member.personKey, contract: "approvals", command: command)
    }
}
