import AccessAudit
package import AccessPolicy
package import Contracts
package import Identity
package import LedgerCore
package import NodeSupport
import RecordStore

/// Stores what importers read: the resources, the original and a Provenance in one transaction.
package final class IntakeService: Sendable {
    private let access: AccessControl
    /// The roles that write records.
    let authors: Set<Role>
    /// A caller's default purpose of use.
    let purpose: @Sendable (Caller) -> PurposeOfUse
    let matcher: any PatientMatcher
    /// Inputs that are the same, or would create the same patient, go one after the other.
    let turns = KeyedMutex()

    /// A file up to this size is held in memory. Few formats take larger ones.
    package static let fileBytesMax = 32 << 20
    /// Messages or rows of one file: they are stored within one request.
    package static let partsMax = 10_000

    package init(
        _ access: AccessControl, authors: Set<Role>,
        purpose: @escaping @Sendable (Caller) -> PurposeOfUse, matcher: any PatientMatcher
    ) {
        self.access = access
        self.authors = authors
        self.purpose = purpose
        self.matcher = matcher
    }

    /// Those that features have added.
    package var importers: [any Importer] { access.services.all((any Importer).self) }

    /// The importer with this `ImportFormat.name`.
    package func importer(named name: String) -> (any Importer)? {
        importers.first { $0.format.name == name }
    }

    /// Ordered formats have a signature, so they are asked before those known by their shape.
    package func importer(recognising file: [UInt8]) -> (any Importer)? {
        let head = Array(file.prefix(ImportFormat.headBytes))
        let all = importers.filter { $0.recognises(head) }
        return all.first(where: \.format.isOrdered) ?? all.first
    }

    /// The records as a sender outside of HTTP sees them. Make one for each input.
    ///
    /// - Throws: `forbidden` unless the caller has a role that writes records at this member.
    package func reader(for caller: Caller, workstation: String) throws -> RecordReader {
        guard caller.member == access.member, !authors.isDisjoint(with: caller.roles)
        else { throw NodeError(.forbidden, "the sender has no role that may write records") }
        var request = AccessRequest(caller, purpose: purpose(caller), workstation: workstation)
        request.isInterface = true
        let reader = try access.reader(request, access.trail(), access.records)
        try reader.requireNotSuspended(caller.person)
        return reader
    }

    /// Stores or queues one input, and returns when that is durable and audited.
    ///
    /// - Parameter item: what the importer read of it, if the caller has that already.
    /// - Throws: `NodeError` if the input is malformed, or the node cannot write it now.
    package func take(
        _ input: ImportInput, _ importer: any Importer, item: ImportItem? = nil,
        as reader: RecordReader
    ) async throws -> ImportOutcome {
        var filing = Filing(input, importer, reader, self)
        filing.item = item
        do {
            let outcome = try await filing.run()
            try await resume(after: filing, outcome)
            try await reader.trail.settle(reader.request)
            return outcome
        } catch {
            try await reader.trail.settle(reader.request)
            throw error
        }
    }
}

/// For a connector that stores most inputs by itself, and leaves the others to the queue.
extension IntakeService {
    /// Waits until no input with one of the item's `locks` is being stored or replayed.
    package func turn(for item: ImportItem) async -> KeyedMutex.Turn {
        await turns.take(item.locks)
    }

    /// The same for some locks.
    package func turn(on locks: [String]) async -> KeyedMutex.Turn { await turns.take(locks) }

    /// Whether an input with this `ImportItem.key` waits in the queue.
    package func isWaiting(key: String, _ format: ImportFormat, as reader: RecordReader)
        async throws -> Bool
    {
        let id = Filing.key(of: Array(key.utf8), format)
        return try await QueueItem.find(id, reader)?.state == .waiting
    }
}
