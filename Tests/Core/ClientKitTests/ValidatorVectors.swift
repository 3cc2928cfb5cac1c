import ClientKit
import Contracts
import LedgerCore
import StandardContracts

/// Version 7 of members: validators make checkpoints final, and the orderer is replaced.
enum ValidatorVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        try growing(&list)
        try named(&list)
        try activated(&list)
        try replaced(&list)
        try forged(&list)
        return list.vectors
    }

    /// Three founders admit three members, none of which ever signs.
    private static func growing(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 3)
        for count in 4...6 {
            var command = WireMembersCommand()
            command.admit = try ProofLedger.Member().admission()
            try ledger.append(try ledger.vote(Wire.encode(command)))
            try ledger.append(try ledger.entry())
            try list.add("three-validators-of-\(count)-members", nil, on: ledger, cosigners: 3)
        }
        try list.add("two-validators-of-six-members", .quorumMissing, on: ledger, cosigners: 2)
    }

    private static func named(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 6)
        try ledger.append(try ledger.name(2..<6))
        try ledger.append(try ledger.entry())
        try list.add("named-validators-and-others", nil, on: ledger, cosigners: 5)
        try list.add("majority-with-two-validators", .quorumMissing, on: ledger, cosigners: 4)
        try ledger.append(try ledger.name(0..<4))
        try ledger.append(try ledger.entry())
        try list.add("validators-named-again", nil, on: ledger, cosigners: 3)
    }

    private static func activated(_ list: inout ProofVectorList) throws {
        let older = ContractRegistry.standard.versions.map { version in
            var version = version
            if version.contract == "members" { version.version = 6 }
            return version
        }
        let ledger = try ProofLedger(memberCount: 5, contracts: older)
        try ledger.append(
            try ledger.vote(Act.activate([("members", 7)], height: 3, release: "0.9.0")))
        try ledger.append(try ledger.entry())
        try list.add("majority-before-validators", nil, on: ledger, cosigners: 3)
        try ledger.append(try ledger.entry())
        try list.add("majority-after-validators", .quorumMissing, on: ledger, cosigners: 3)
        try list.add("validators-activated", nil, on: ledger, cosigners: 4)
    }

    private static func replaced(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 3)
        // Signatures may take longer to collect than a transaction's window.
        let decision = try ledger.replacement()
        ledger.passedMs += 86_400_000
        try ledger.append(decision)
        try ledger.append(try ledger.vote(Act.strike(ledger.members[2].id)))
        try ledger.append(try ledger.entry())
        try list.add("founder-struck-after-its-replacement", nil, on: ledger, cosigners: 2)
    }

    /// What the rules refuse, in a log that all members signed all the same.
    private static func forged(_ list: inout ProofVectorList) throws {
        let strangers = Act.nameValidators((0..<4).map { _ in Fresh.identifier() })
        let cases: [(String, (ProofLedger) throws -> [UnverifiedTransaction])] = [
            ("three-validators", { [try $0.name(0..<3)] }),
            ("eight-validators", { [try $0.name(0..<8)] }),
            ("strangers-as-validators", { [try $0.vote(strangers, version: 7)] }),
            ("validators-twice", { [try $0.name(0..<4), try $0.name(0..<4)] }),
            ("validators-by-half", { [try $0.name(0..<4, by: 4)] }),
            ("validators-in-version-6", { [try $0.name(0..<4, version: 6)] }),
            ("replaced-by-half", { [try $0.replacement(by: 4)] }),
            ("replaced-with-one-validator", { [try $0.name(4..<8), try $0.replacement(by: 5)] }),
            ("replaced-by-another-node", { [try $0.replacement(with: $0.members[1])] }),
            ("replaced-without-tls", { [try $0.replacement(url: "http://a:9443")] }),
            (
                "successor-struck",
                { [try $0.replacement(), try $0.vote(Act.strike($0.home.id))] }
            ),
            (
                "etcd-replaced",
                { [try $0.replacement(endpoints: ["https://a:2379"]), try $0.replacement()] }
            ),
        ]
        for (name, transactions) in cases {
            let ledger = try ProofLedger(memberCount: 8)
            try ledger.force(try ledger.entry())
            let subject = ledger.placed[0]
            for transaction in try transactions(ledger) { try ledger.force(transaction) }
            list.add(
                name, .membershipInvalid, ProofFile.bytes(try ledger.proof(of: subject, write: 0)),
                trust: ledger.genesis.bytes)
        }
    }
}

extension ProofLedger {
    /// A vote that names the members at these places as validators.
    func name(
        _ places: Range<Int>, by count: Int = .max, version: UInt32 = 7
    ) throws -> UnverifiedTransaction {
        try vote(Act.nameValidators(members[places].map(\.id)), by: count, version: version)
    }

    /// A decision that a node, by default the first member's, orders after the newest block.
    func replacement(
        with member: Member? = nil, url: String = "https://a:9443", endpoints: [String] = [],
        by count: Int = .max
    ) throws -> UnverifiedTransaction {
        let command = Act.replaceOrderer(
            with: (member ?? home).node, at: url, after: UInt64(blocks.count - 1),
            block: leaves[leaves.count - 1], endpoints: endpoints)
        return try vote(command, by: count, version: 7)
    }
}
