import FeatureKit
import HL7v2Parser
import HTTPKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// What channels keep. None of it is content of a record or text of another system.
struct ChannelStores: Sendable {
    static let declarations = [
        StoreDeclaration("hl7v2-activity", .perNode), StoreDeclaration("hl7v2-cursors"),
        StoreDeclaration("hl7v2-parked"),
    ]

    let activity: FeatureStore<ChannelActivity>
    let cursors: FeatureStore<ChannelCursor>
    let parked: FeatureStore<ParkedMessage>
    /// The file with the implicit channel's block height.
    let implicitCursor: String

    init(_ context: NodeContext) throws {
        activity = try FeatureStore(Self.declarations[0], context)
        cursors = try FeatureStore(Self.declarations[1], context)
        parked = try FeatureStore(Self.declarations[2], context)
        implicitCursor = context.configuration.directory.path + "/hl7v2-results"
    }
}

/// What became of a message or a connection.
struct ChannelEvent: Codable, Sendable {
    enum Outcome: String, Codable, CaseIterable {
        case stored, queued, refused, delivered, parked, failed
        case documentOnly = "document_only"
    }

    /// A FHIR instant.
    let time: String
    let outcome: Outcome
    /// Such as `ORU^R01`.
    let type: String?
    let reason: String?
}

struct ChannelActivity: Codable, Sendable {
    /// By `Outcome`.
    var counts: [String: Int] = [:]
    var lastReceived, lastSent: ChannelEvent?
    /// Newest first.
    var errors: [ChannelEvent] = []
}

/// Up to where all is delivered or parked.
struct ChannelCursor: Codable, Sendable {
    var height: UInt64
    /// Of the last change that is done in the block after `height`.
    var position: [Int] = []
    /// What was done from the outbox, ahead of its block: the last position in each transaction.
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

/// A record whose state a receiver lacks. Its message is written anew for each attempt.
struct ParkedMessage: Codable, Sendable {
    let record: Identifier
    /// The version that the receiver has; 0 for none.
    let known: UInt32
    /// The newest version that the channel has come to.
    var version: UInt32
    var controlID: String?
    /// `nil` until it is parked.
    var event: ChannelEvent?

    init(_ row: VersionRow, known: UInt32) {
        (record, version, self.known) = (row.record, row.version, known)
    }

    /// None if the record was erased, or is hidden from the composer's reader.
    func messages(_ composer: MessageComposer) async throws -> [OutboundMessage] {
        guard let row = try composer.node.records.index.version(record: record, version) else {
            return []
        }
        // A receiver may hold on to what it refused, so it is told when that is cancelled.
        for earlier in min(known, version - 1)..<version {
            let messages = try await composer.messages(row, since: max(known, earlier))
            if !messages.isEmpty { return messages }
        }
        return []
    }
}
