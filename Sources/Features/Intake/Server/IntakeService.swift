import AccessAudit
package import AccessPolicy
import Contracts
import HTTPKit
package import Identity
import NodeSupport
import RecordStore

/// Stores what importers read: the resources, the original and a Provenance in one transaction.
package final class IntakeService: Sendable {
    private let access: AccessControl
    /// Inputs that are the same, or would create the same patient, go one after the other.
    let turns = KeyedMutex()

    /// A file up to this size is held in memory. Few formats take larger ones.
    package static let fileBytesMax = GatewayLimits.jsonBodyBytesMax
    /// Messages or rows of one file: they are stored within one request.
    package static let partsMax = 10_000

    init(_ access: AccessControl) { self.access = access }

    var importers: [any Importer] { access.services.all((any Importer).self) }

    func importer(named name: String) -> (any Importer)? {
        importers.first { $0.format.name == name }
    }

    /// Ordered formats have a signature, so they are asked before those known by their shape.
    func importer(recognising file: [UInt8]) -> (any Importer)? {
        let head = Array(file.prefix(ImportFormat.headBytes))
        let all = importers.filter { $0.recognises(head) }
        return all.first(where: \.format.isOrdered) ?? all.first
    }

    /// The records as a sender outside of HTTP sees them. Make one for each input.
    ///
    /// - Throws: `forbidden` unless the caller has a role that writes records at this member.
    package func reader(for caller: Caller, workstation: String) throws -> RecordReader {
        let rule = Permissions.Rule.roles(Permissions.authors)
        guard Permissions.decide(rule, caller, subject: nil, home: access.member) == .permitted
        else { throw NodeError(.forbidden, "the sender has no role that may write records") }
        let request = AccessRequest(caller, purpose: .usual(for: caller), workstation: workstation)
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
        var filing = Filing(input, importer, reader, turns)
        filing.item = item
        do {
            let outcome = try await filing.run()
            try await reader.trail.settle(reader.request)
            return outcome
        } catch {
            try await reader.trail.settle(reader.request)
            throw error
        }
    }
}
