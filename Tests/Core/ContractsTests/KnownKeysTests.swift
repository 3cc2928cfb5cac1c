import Contracts
import LedgerCore
import Testing

/// Transactions about keys by which others know a node and its member.
extension Stage {
    func replace(
        _ change: (inout WireKnownKey) throws -> Void, by person: Person? = nil, version: UInt32 = 3
    ) throws -> UnverifiedTransaction {
        var command = WireMembersCommand()
        command.replaceKey.node = home.node.bytes.field
        try change(&command.replaceKey.key)
        return try keys(command, by: person, version: version)
    }

    func end(
        _ change: (inout WireKnownKey) throws -> Void, by person: Person? = nil
    ) throws -> UnverifiedTransaction {
        var command = WireMembersCommand()
        command.endKey.node = home.node.bytes.field
        try change(&command.endKey.key)
        return try keys(command, by: person, version: 3)
    }

    func keys(
        _ command: WireMembersCommand, by person: Person?, version: UInt32
    ) throws -> UnverifiedTransaction {
        let person = person ?? home.administrator
        return try transaction(
            intent(person.id, "members", Wire.encode(command), version: version),
            stamps: [(.author, person.key)])
    }

    /// What became of a write that the home's node handed in under a key.
    func written(under key: SigningKey) throws -> RefusalReason? {
        let write = try records([write(draw())], by: home.doctor)
        let submission = try Submission(
            network: ledger.genesis.digest, node: home.node, transactions: [write],
            signingWith: key)
        return try ledger.apply([submission]).outcomes[0].refusal
    }

    func nodeState() throws -> WireNodeState {
        try #require(try ledger.state(.node(home.node), as: WireNodeState.self))
    }

    func memberState() throws -> WireMemberState {
        try #require(try ledger.state(.member(home.member), as: WireMemberState.self))
    }
}

@Suite("Keys that others know a member by") struct KnownKeysTests {
    @Test func previousSigningKeyIsValidUntilRetired() throws {
        let stage = try Stage()
        let first = stage.home.nodeKey
        let second = try signingKey(900)
        #expect(try stage.written(under: second) == .stampInvalid)
        let height = stage.next
        try stage.accept(stage.replace { $0.stamp = try second.publicKey().wire })
        #expect(try stage.written(under: first) == nil)
        #expect(try stage.written(under: second) == nil)
        var node = try stage.nodeState()
        #expect(node.stampKeys == [try second.publicKey().wire, try first.publicKey().wire])
        // Whose signature a header bears follows from its height.
        #expect(node.stampKey(ofBlock: height) == (try first.publicKey().wire))
        #expect(node.stampKey(ofBlock: height + 1) == (try second.publicKey().wire))

        try stage.accept(stage.end { $0.stamp = try first.publicKey().wire })
        #expect(try stage.written(under: first) == .stampInvalid)
        #expect(try stage.written(under: second) == nil)
        node = try stage.nodeState()
        #expect(node.stampKeys == [try second.publicKey().wire])
        #expect(node.everyStampKey.count == 2)
        #expect(node.stampKey(ofBlock: height) == (try first.publicKey().wire))
        let entry = try stage.ledger.state(.key(first.publicKey().id), as: WireKeyState.self)
        #expect(entry?.revoked == true)
    }

    /// A replaced key may be stolen. It must not sign access log commitments, even inside a
    /// submission that is signed with the new key.
    @Test func retiredKeyCannotSignNodeCommands() throws {
        let stage = try Stage()
        let first = stage.home.nodeKey
        let second = try signingKey(900)
        func told(_ receipts: UInt64) throws -> RefusalReason? {
            let word = try stage.act(
                .access, AccessCommands.commit(receipts), byNodeOf: stage.home)
            let submission = try Submission(
                network: stage.ledger.genesis.digest, node: stage.home.node, transactions: [word],
                signingWith: second)
            return try stage.ledger.apply([submission]).outcomes[0].refusal
        }
        try stage.accept(stage.replace { $0.stamp = try second.publicKey().wire })
        #expect(try told(1) == nil)
        try stage.accept(stage.end { $0.stamp = try first.publicKey().wire })
        #expect(try told(2) == .keyRevoked)
    }

    /// A proof shows one transaction alone, so the node's signature must be valid at its position.
    @Test func transactionsAfterTheirSubmissionKeyIsRetiredAreRefused() throws {
        let stage = try Stage()
        let first = stage.home.nodeKey
        let second = try signingKey(900)
        try stage.accept(stage.replace { $0.stamp = try second.publicKey().wire })
        let writes = try (0..<3).map { _ in
            try stage.records([stage.write(stage.draw())], by: stage.home.doctor)
        }
        let end = try stage.end { $0.stamp = try first.publicKey().wire }
        #expect(
            try stage.submit([writes[0], end, writes[1], writes[2]])
                == [nil, nil, .stampInvalid, .stampInvalid])
    }

    /// An entry that is too large to decode would halt every node.
    @Test func keyHistoryIsBoundedSoTheNodeEntryStaysReadable() throws {
        let stage = try Stage()
        var last: WirePublicKey?
        var refusals = [RefusalReason?]()
        for number in 0..<UInt64(600) where refusals.allSatisfy({ $0 == nil }) {
            var bytes = [UInt8](repeating: 7, count: StampScheme.mldsa65.publicKeySize)
            withUnsafeBytes(of: number) { bytes.replaceSubrange(0..<$0.count, with: $0) }
            let key = try PublicKey(scheme: .mldsa65, bytes: bytes).wire
            var both = [try stage.replace { $0.stamp = key }]
            // The first one stays in force: it hands all of them in.
            if let last { both.append(try stage.end { $0.stamp = last }) }
            refusals = try stage.submit(both)
            last = key
        }
        #expect(refusals == [.malformed, .unknownSubject])
        #expect(try stage.written(under: stage.home.nodeKey) == nil)
    }

    @Test func previousTLSKeysAndAuthoritiesAreValidUntilRetired() throws {
        let stage = try Stage()
        let first = try stage.nodeState().description_p.transportKey
        let second = try signingKey(901).publicKey().wire
        try stage.accept(stage.replace { $0.transport = second })
        #expect(try stage.nodeState().transportKeys == [second, first])
        try stage.accept(stage.end { $0.transport = first })
        #expect(try stage.nodeState().transportKeys == [second])

        try stage.accept(stage.replace { $0.authority = [4, 5].field })
        #expect(try stage.memberState().authorities == [[4, 5], [1, 2, 3]])
        try stage.accept(stage.end { $0.authority = [1, 2, 3].field })
        #expect(try stage.memberState().authorities == [[4, 5]])
    }

    @Test func checkpointKeysFollowTheLogAndSealingKeysTheNewest() throws {
        let stage = try Stage()
        let first = try stage.memberState().description_p.checkpointKey
        let height = stage.next
        let second = try signingKey(902).publicKey().bytes
        try stage.accept(stage.replace { $0.checkpoint = second.field })
        let member = try stage.memberState()
        #expect(member.description_p.checkpointKey == second.field)
        #expect(member.formerCheckpointKeys.map(\.key) == [[UInt8](first)])
        #expect(member.formerCheckpointKeys.map(\.until) == [height])
        #expect(try stage.submit(stage.end { $0.checkpoint = first }) == .unknownSubject)

        let sealing = [UInt8](repeating: 2, count: 1216).field
        try stage.accept(stage.replace { $0.sealing = sealing })
        #expect(try stage.nodeState().description_p.sealingKey == sealing)
        #expect(try stage.nodeState().former.isEmpty)
    }

    /// Programs before version 3 could not read such a command, wherever it stood.
    @Test func olderVersionsRefuseKeyReplacementEvenAsAProposal() throws {
        let stage = try Stage()
        let key = try signingKey(903).publicKey().wire
        for version in UInt32(1)...2 {
            let plain = try stage.replace({ $0.stamp = key }, version: version)
            #expect(try stage.submit(plain) == .malformed)
            var command = WireMembersCommand()
            command.replaceKey.node = stage.home.node.bytes.field
            command.replaceKey.key.stamp = key
            let intent = stage.intent(
                stage.home.administrator.id, "members", Wire.encode(command), version: version)
            #expect(
                try stage.submit(stage.propose(intent, by: stage.home.administrator)) == .malformed)
        }
    }
}
