import CairnKit

/// A load of transactions that a person signed with their own P-256 key.
enum LedgerLoad {
    /// Writes of one transaction: three make an intent of about 300 bytes.
    static let writesUsual = 3

    struct Author: Sendable {
        let person: Identifier
        let key: SigningKey
    }

    /// Gives the administrator a P-256 key, through the people contract.
    static func enrol(_ node: CairnNode, _ data: DataDirectory) async throws -> Author {
        let wallet = try WalletFile.read(data.administratorWallet).unlock(passphrase: nil)
        let key = SigningKey.p256(P256.Signing.PrivateKey())
        var command = WirePeopleCommand()
        command.addKey.person = wallet.person.bytes.field
        command.addKey.key = try key.publicKey().wire
        try await submit(Wire.encode(command), to: .people, by: wallet, at: node)
        return Author(person: wallet.person, key: key)
    }

    /// Submits one command, signed with the wallet's own key.
    static func submit(
        _ command: [UInt8], to contract: Contracts.Name, by wallet: Wallet, at node: CairnNode
    ) async throws {
        let author = Author(person: wallet.person, key: wallet.defaultKey.signingKey)
        _ = try await node.engine.submit(
            try signed(command, to: contract, by: author, at: node, Attachment()))
    }

    static func signed(
        _ command: [UInt8], to contract: Contracts.Name, by author: Author, at node: CairnNode,
        _ attachment: Attachment
    ) throws -> UnverifiedTransaction {
        var random = SystemRandomNumberGenerator()
        let now = WallClock.nowMs()
        let intent = Intent(
            network: node.identity.genesis.digest, channel: CairnNode.channel,
            author: author.person,
            notBeforeMs: now - Duration.minutes(1).ms, notAfterMs: now + 500_000,
            nonce: Identifier(using: &random), contract: contract.rawValue,
            contractVersion: ContractRegistry.core().versions(of: contract)?.upperBound
                ?? Contracts.version, command: command
        ).bytes
        let stamp = try EStamp(
            intent: Intent.id(of: intent), purpose: .author, signingWith: author.key)
        return try UnverifiedTransaction(
            intentBytes: intent, stamps: [stamp], attachment: attachment)
    }

    /// Builds `records` transactions on all cores, each with its own signature.
    static func prepare(
        _ count: Int, writes: Int, author: Author, node: CairnNode
    ) async throws -> [UnverifiedTransaction] {
        try await Workers.prepare(count, chunk: 500) { try transaction(author, node, writes) }
    }

    private static func transaction(
        _ author: Author, _ node: CairnNode, _ writes: Int
    ) throws -> UnverifiedTransaction {
        var random = SystemRandomNumberGenerator()
        let value = Identifier(using: &random).bytes + Identifier(using: &random).bytes
        let writes = (0..<writes).map { _ in
            RecordsCommand.Write(
                record: Identifier(using: &random), previous: 0,
                commitment: Commitment(scheme: .elements, value: Digest(value) ?? .zero))
        }
        var attachment = Attachment()
        attachment.writes = writes.map { _ in
            .init(locator: Identifier(using: &random), paddedSizeBytes: 1024)
        }
        return try signed(
            RecordsCommand.bytes(writes), to: .records, by: author, at: node, attachment)
    }

    /// Submits the transactions, `inFlight` at a time, for at most `seconds`.
    static func submit(
        _ prepared: [UnverifiedTransaction], to node: CairnNode, inFlight: Int, seconds: Int = .max
    ) async -> Measured {
        let clock = ContinuousClock()
        let start = clock.now
        let deadline = start + .seconds(min(seconds, Duration.days(1).wholeSeconds))
        return await withTaskGroup(of: Measured.self) { group in
            for worker in 0..<inFlight {
                group.addTask {
                    var measured = Measured()
                    for index in stride(from: worker, to: prepared.count, by: inFlight) {
                        let begun = clock.now
                        if begun > deadline { break }
                        let outcome = try? await node.engine.submit(prepared[index])
                        guard let outcome, outcome.refusal == nil else { continue }
                        measured.latencies.add(clock.now - begun)
                        measured.done += 1
                    }
                    return measured
                }
            }
            return Measured(sum: await group.reduce(into: []) { $0.append($1) }, since: start)
        }
    }

    /// Waits until a block header carries a state root that covers all writes, so that the next
    /// measurement does not include leftover work.
    static func settle(_ node: CairnNode) async throws {
        while !node.engine.head.tip.isSealed { try await Task.sleep(for: .milliseconds(50)) }
    }
}
