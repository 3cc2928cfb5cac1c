package import CairnKit
package import FoundationEssentials

/// Sends many new shares at once, for a feature that opens them by the hundred and carries the
/// messages in its own calls.
///
/// The regular exchange takes a round trip and a vault write for each share. This takes two round
/// trips and one write for all, with the same checks. The regular exchange sends whatever this
/// leaves out.
extension ShareExchange {
    /// How far a grantee's node has come with some shares.
    package struct Progress: Codable, Sendable {
        fileprivate let node: String
        fileprivate let list: Data
    }

    /// Half of what a call between members holds, which leaves room for base64.
    private static let bulkBytesMax = 2 << 20
    /// Batches that are made side by side. Their audit events share an fsync.
    private static let bulkWidth = 32

    /// At the custodian: those of the shares of which nothing has gone out yet.
    package func unsent(_ shares: Set<Digest>) throws -> [Digest] {
        try shares.sorted().filter {
            try access.state.share($0).flatMap(sender.vault.keystore.terms(of:))?.terms.handed
                == false
        }
    }

    /// At the grantee: its progress on some of a custodian's shares.
    package func progress(of shares: [Digest], from custodian: Identifier) throws -> Progress {
        let known = try shares.prefix(ShareSender.versionsMax)
            .compactMap { id in try access.state.share(id).map { (id: id, share: $0) } }
            .filter { Identifier($0.share.custodian) == custodian }
        return Progress(
            node: "\(receiver.identity.node)",
            list: Wire.encode(try receiver.progress(of: known)).field)
    }

    /// At the custodian: the next batch of each share, as many as one call holds. An intent goes
    /// only with the first batch that needs it.
    package func batches(after progress: Progress, for grantee: Identifier) async throws -> [Data] {
        guard let id = Identifier(hex: progress.node),
            let peer = try PeerDirectory(state: access.state).node(id), peer.member == grantee,
            !peer.isRetired
        else { throw NodeError(.forbidden, "a grantee asked for another member's node") }
        var list = try Wire.decode(
            WireShareProgressList.self, from: [UInt8](progress.list), what: "progress",
            limitBytes: SharingTransport.messageBytesMax)
        list.nameOnce()
        var messages = [Data]()
        var sent = Set<Data>()
        var room = Self.bulkBytesMax
        for start in stride(from: 0, to: list.shares.count, by: Self.bulkWidth) {
            var some = list
            some.shares = Array(list.shares[start...].prefix(Self.bulkWidth))
            for var batch in try await nextBatches(some, to: peer) where batch.hasKeyring {
                batch.intents.removeAll { !sent.insert($0).inserted }
                let message = Wire.encode(batch).field
                room -= message.count
                guard room >= 0 else { return messages }
                messages.append(message)
            }
        }
        return messages
    }

    private func nextBatches(_ list: WireShareProgressList, to peer: PeerDirectory.Node)
        async throws -> [WireShareBatch]
    {
        try await withThrowingTaskGroup(of: WireShareBatch.self) { group in
            for share in list.shares {
                var one = list
                one.shares = [share]
                group.addTask { [sender, one] in try await sender.next(one, to: peer) }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
    }

    /// At the grantee: stores the batches that the custodian sent.
    package func take(_ messages: [Data], from custodian: Identifier) async throws {
        let batches = try messages.map {
            try Wire.decode(
                WireShareBatch.self, from: [UInt8]($0), what: "batch",
                limitBytes: Self.bulkBytesMax)
        }
        let intents = try Arrivals.intents(batches.flatMap(\.intents), access.state)
        var group = [WireShareBatch]()
        var names = Set<Data>()
        var count = 0
        for batch in batches {
            // A batch has to see what an earlier one of its share or its records has brought.
            let own = [batch.share] + batch.versions.map(\.record) + batch.withdrawn
            if !names.isDisjoint(with: own)
                || count + batch.versions.count > ShareSender.versionsMax
            {
                try await receiver.take(group, from: custodian, intents: intents)
                group = []
                names = []
                count = 0
            }
            group.append(batch)
            names.formUnion(own)
            count += batch.versions.count
        }
        try await receiver.take(group, from: custodian, intents: intents)
    }
}
