import CairnKit
import HL7v2Parser

/// The stored state of interfaces. It holds no record content, and no text from another system.
struct InterfaceStores: Sendable {
    static let declarations = [
        StoreDeclaration("hl7v2-activity", .perNode), StoreDeclaration("hl7v2-cursors"),
        StoreDeclaration("hl7v2-parked"),
    ]

    let activity: FeatureStore<InterfaceActivity>
    let cursors: FeatureStore<InterfaceCursor>
    let parked: FeatureStore<ParkedMessage>
    /// The file with the implicit interface's block height.
    let implicitCursor: String

    init(_ context: NodeContext) throws {
        activity = try FeatureStore(Self.declarations[0], context)
        cursors = try FeatureStore(Self.declarations[1], context)
        parked = try FeatureStore(Self.declarations[2], context)
        implicitCursor = context.configuration.directory.path + "/hl7v2-results"
    }
}

/// What became of a message or a connection.
struct InterfaceEvent: Codable, Sendable {
    enum Outcome: String, Codable, CaseIterable {
        case stored, queued, refused, delivered, parked, failed, skipped
        case documentOnly = "document_only"
    }

    /// A FHIR instant.
    let time: String
    let outcome: Outcome
    /// Such as `ORU^R01`.
    let type: String?
    let reason: String?
}

struct InterfaceActivity: Codable, Sendable {
    /// By `Outcome`.
    var counts: [String: Int] = [:]
    var lastReceived, lastSent: InterfaceEvent?
    /// Newest first.
    var errors: [InterfaceEvent] = []
}

/// The position in the ledger up to which every change is delivered or parked.
struct InterfaceCursor: Codable, Sendable {
    var height: UInt64
    /// The position of the last handled change in the block after `height`.
    var position: [Int] = []
    /// For each outbox transaction that was sent before its block, the last handled position.
    var ahead: [String: [Int]]?

    /// After every position in a transaction.
    static let end = [99]

    func isAhead(of change: ChangeFeed.Change) -> Bool {
        ahead?[change.shortID]?.lexicographicallyPrecedes(change.positionInTransaction) == false
    }

    mutating func noteAhead(_ shortID: String, through position: [Int]) {
        if ahead == nil { ahead = [:] }
        ahead?[shortID] = position
    }
}

/// A record whose current state a receiver lacks. Its message is generated again for each attempt.
struct ParkedMessage: Codable, Sendable {
    let record: Identifier
    /// The version that the receiver has; 0 for none.
    let known: UInt32
    /// The newest version that the interface has reached.
    var version: UInt32
    var controlID: String?
    /// `nil` until it is parked.
    var event: InterfaceEvent?

    init(_ row: VersionRow, known: UInt32) {
        record = row.record
        version = row.version
        self.known = known
    }

    /// None if the record was erased, or is hidden from the composer's reader.
    func messages(_ composer: MessageComposer) async throws -> [OutboundMessage] {
        guard let row = try composer.node.records.index.version(record: record, version) else {
            return []
        }
        // A receiver may have kept what it refused, so it is notified when that is cancelled.
        for earlier in min(known, version - 1)..<version {
            let messages = try await composer.messages(row, since: max(known, earlier))
            // Crediting a refused charge would take money off the bill.
            if !messages.isEmpty || row.type == "ChargeItem" { return messages }
        }
        return []
    }
}
