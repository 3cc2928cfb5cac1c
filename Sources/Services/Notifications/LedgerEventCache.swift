package import AccessPolicy
import ChainStore
import Contracts
package import FeatureKit
import KeyValue
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// What blocks say that may concern somebody, before it is known whom.
package final class LedgerEventCache: Sendable {
    /// An event of one transaction.
    package enum What: Sendable {
        /// A version of a record.
        case written(Identifier)
        /// A share was opened, or a basis such as a consent.
        case shared(Digest)
        /// One of them was ended.
        case ended(Digest)
        /// An entry of a feature was made or changed.
        case entry(Digest, of: any NoticeSource)
        /// An intent that waits for stamps.
        case proposal(Digest)
        /// Others want to give somebody a new key, or did.
        case recovery(key: Digest, of: Identifier)
        /// Something else of somebody changed, or shall: a key was revoked, or a role, an
        /// attribute, whom they trust.
        case person(Identifier)
        /// Members, nodes or rules of the network changed, or shall, or a proposal was carried out:
        /// the intent.
        case network(Digest)

        /// Whose keys, roles or trustees it is about.
        package var whose: Identifier? {
            switch self {
            case .recovery(_, let person), .person(let person): person
            default: nil
            }
        }
    }

    /// One of them, with the transaction that says it.
    package struct One: Sendable {
        package let what: What
        package let transaction: Digest
        package let atMs: UInt64
    }

    private let reader: LedgerReader
    /// The last ones that were looked at: several people are told of the same blocks.
    private let recent = Mutex<[UInt64: [One]]>([:])
    private static let recentMax = 16

    private unowned let services: FeatureServices

    package init(_ reader: LedgerReader, _ services: FeatureServices) {
        self.reader = reader
        self.services = services
    }

    /// What the transactions of a block say, refused ones included; nothing where this node does
    /// not hold that block whole.
    package func at(_ height: UInt64) throws -> [One] {
        if let known = recent.withLock({ $0[height] }) { return known }
        var found = [One]()
        if let block = try reader.block(height) {
            let atMs = try Header(bytes: block.headerBytes).timeMs
            for submission in try Batch(bytes: block.batchBytes).decodedSubmissions {
                for transaction in submission.transactions {
                    do {
                        found += try read(transaction, at: height).map {
                            One(what: $0, transaction: transaction.id, atMs: atMs)
                        }
                    } catch let error where !(error is KeyValueError || error is LedgerStoreError) {
                        // A command that does not decode was refused, or only proposed.
                    }
                }
            }
        }
        recent.withLock { [found] recent in
            if recent.count >= LedgerEventCache.recentMax { recent.removeAll() }
            recent[height] = found
        }
        return found
    }

    /// Whether the block at that height accepted what one says.
    package func isAccepted(_ one: One, at height: UInt64) throws -> Bool {
        try reader.state.store.transaction(one.transaction)?.height == height
    }

    private func read(_ transaction: UnverifiedTransaction, at height: UInt64) throws -> [What] {
        let intent = transaction.intent
        switch Contracts.Name(rawValue: intent.contract) {
        case .records:
            // Of a private record only its feature tells.
            return try RecordsCommand.writes(intent.command)
                .filter { !NodeRecords.contains($0.record) }.map { .written($0.record) }
        case .sharing, .basis:
            guard let id = try ShareTable.changed(transaction) else { return [] }
            return [id == transaction.signedID ? .shared(id) : .ended(id)]
        case .people, .approvals:
            let isDirect = intent.contract == Contracts.Name.people.rawValue
            let said: Intent? = try isDirect ? intent : proposed(transaction, at: height)
            var found = try said.flatMap(LedgerEventCache.change).map { [$0] } ?? []
            guard !isDirect else { return found }
            if let id = try proposal(transaction) { found.append(.proposal(id)) }
            // What is about the network says so itself.
            if found.allSatisfy({ $0.whose != nil }), let id = try carriedOut(transaction) {
                found.append(.network(id))
            }
            return found
        case .members: return [.network(transaction.id)]
        case let name:
            guard
                let source = services.all((any NoticeSource).self).first(where: {
                    $0.contract == name
                })
            else { return [] }
            return try source.entry(of: transaction).map { [.entry($0, of: source)] } ?? []
        }
    }

    /// The id of the intent that a transaction proposes.
    private func proposal(_ transaction: UnverifiedTransaction) throws -> Digest? {
        let command = try Wire.command(WireApprovalsCommand.self, from: transaction.intent.command)
        guard case .propose(let propose) = command.command else { return nil }
        return Intent.id(of: [UInt8](propose.intent))
    }

    /// The intent that a transaction proposes or agrees to.
    private func proposed(
        _ transaction: UnverifiedTransaction, at height: UInt64
    ) throws -> Intent? {
        if let intent = transaction.proposed { return intent }
        let command = try Wire.command(WireApprovalsCommand.self, from: transaction.intent.command)
        guard let id = Digest(command.approve.intent), let kept = try reader.state.proposal(id)
        else { return nil }
        if kept.standing == .pending { return try Intent(bytes: [UInt8](kept.intent)) }
        // Of a closed one the intent is not kept; if this one closed it, the state before has it.
        guard kept.standing == .run, Digest(kept.decided) == transaction.id,
            let former = try reader.state.store.formerValue(
                of: StateTree.path(of: StateKey.proposal(id).bytes), after: height - 1)
        else { return nil }
        let before = try Wire.entry(WireProposalState.self, from: former)
        return before.intent.isEmpty ? nil : try Intent(bytes: [UInt8](before.intent))
    }

    /// The proposal that an approval carried out.
    private func carriedOut(_ transaction: UnverifiedTransaction) throws -> Digest? {
        let command = try Wire.command(WireApprovalsCommand.self, from: transaction.intent.command)
        guard let id = Digest(command.approve.intent), let kept = try reader.state.proposal(id),
            kept.standing == .run, Digest(kept.decided) == transaction.id
        else { return nil }
        return id
    }

    /// What an intent says of somebody. New keys are told apart: these come from those whom they
    /// trust, or from an administrator.
    package static func change(_ intent: Intent) throws -> What? {
        if intent.contract == Contracts.Name.members.rawValue {
            return .network(Intent.id(of: intent.bytes))
        }
        guard intent.contract == Contracts.Name.people.rawValue else { return nil }
        let command = try Wire.command(WirePeopleCommand.self, from: intent.command)
        func found(_ key: WirePublicKey, of person: Identifier?) throws -> What? {
            guard let person else { return nil }
            return .recovery(key: try PublicKey(key).id, of: person)
        }
        switch command.command {
        case .recover(let recover):
            return try found(recover.key, of: Identifier(recover.person))
        case .addKey(let add): return try found(add.key, of: Identifier(add.person))
        case .authorities: return .network(Intent.id(of: intent.bytes))
        default: return command.person.map { .person($0) }
        }
    }
}

extension AccessControl {
    /// The events of recent blocks.
    package var happenings: LedgerEventCache { services[LedgerEventCache.self] }
}
