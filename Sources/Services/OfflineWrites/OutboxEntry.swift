package import Contracts
import FoundationEssentials
package import LedgerCore

/// A record write that the ledger has not accepted yet.
package struct OutboxEntry: Sendable {
    /// Its position among all writes of this outbox, from 1.
    package internal(set) var number: UInt64 = 0
    package internal(set) var transaction: UnverifiedTransaction
    /// When the node took it, in ms since 1970.
    package internal(set) var claimedMs: UInt64
    /// The key that authenticated the author, if the node signed on their behalf.
    let credential: Digest?
    /// Why it waits for a privacy officer.
    package internal(set) var hold: RefusalReason?
    /// The hold from which an officer released it last.
    var released: RefusalReason?
    /// Set before its content is destroyed, so that a restart finishes that.
    package internal(set) var isDiscarded = false

    /// The versions that it stores.
    package let versions: [Version]
    /// The state entries that it writes.
    let writtenKeys: [StateKey]
    /// The keys of the state entries that it writes or reads.
    let keys: [StateKey]
    /// Whose records it writes; known once it is indexed.
    var patients: [Identifier: Identifier] = [:]

    /// One write of the transaction.
    package struct Version: Sendable {
        package let record: Identifier
        package let number: UInt32
        package let locator: Identifier
        package let commitment: Commitment
    }

    var id: Digest { transaction.id }

    init(
        _ transaction: UnverifiedTransaction, claimedMs: UInt64, credential: Digest?,
        member: Identifier
    ) throws {
        self.transaction = transaction
        self.claimedMs = claimedMs
        self.credential = credential
        let attachment = transaction.attachment
        versions = try zip(RecordsCommand.writes(transaction.intent.command), attachment.writes)
            .filter { $1.satisfiedBy == nil }.map {
                Version(
                    record: $0.record, number: $0.previous &+ 1, locator: $1.locator,
                    commitment: $0.commitment)
            }
        let reservations = attachment.claims.map(\.id) + attachment.released
        writtenKeys =
            versions.map { StateKey.record($0.record) }
            + reservations.map { StateKey.claim($0, of: member) }
        keys = writtenKeys + attachment.writes.compactMap(\.satisfiedBy).map(StateKey.record)
    }

    /// The state entries that the records contract will write. They are derived without running the
    /// contract, since it refuses a held entry.
    func values(member: Identifier) throws -> [StateKey: [UInt8]?] {
        let writes = try RecordsCommand.writes(transaction.intent.command)
        let attachment = transaction.attachment
        var values = [StateKey: [UInt8]?]()
        for (place, write) in writes.enumerated() where attachment.writes[place].satisfiedBy == nil
        {
            var entry = WireRecordState()
            entry.custodian = member.bytes.field
            entry.transaction = id.bytes.field
            entry.version = write.previous + 1
            entry.write = UInt32(place)
            values[.record(write.record)] = Wire.encode(entry)
        }
        for id in attachment.released { values[.claim(id, of: member)] = .some(nil) }
        for claim in attachment.claims {
            var entry = WireClaimState()
            entry.kind = WireClaimKind(rawValue: claim.kind.rawValue) ?? .unspecified
            entry.custodian = member.bytes.field
            entry.transaction = id.bytes.field
            let record = attachment.writes[claim.write].satisfiedBy ?? writes[claim.write].record
            entry.record = record.bytes.field
            entry.expiresMs = claim.expiresMs ?? 0
            values[.claim(claim.id, of: member)] = Wire.encode(entry)
        }
        return values
    }
}

extension OutboxEntry {
    /// An entry in the log.
    struct Stored: Codable {
        let number, claimedMs: UInt64
        let transaction: Data
        let credential, hold, released: String?
        let isDiscarded: Bool
    }

    var stored: Stored {
        Stored(
            number: number, claimedMs: claimedMs, transaction: Data(transaction.bytes),
            credential: credential?.description, hold: hold?.rawValue,
            released: released?.rawValue, isDiscarded: isDiscarded)
    }

    init(_ stored: Stored, member: Identifier) throws {
        try self.init(
            UnverifiedTransaction(bytes: [UInt8](stored.transaction)), claimedMs: stored.claimedMs,
            credential: stored.credential.flatMap { Digest(hex: $0) }, member: member)
        number = stored.number
        isDiscarded = stored.isDiscarded
        hold = stored.hold.map { RefusalReason($0) }
        released = stored.released.map { RefusalReason($0) }
    }
}

/// Reasons for a hold that the node finds by itself. They never appear in a block.
extension RefusalReason {
    static let patientErased = RefusalReason("patient-erased")
    static let dependsOnHeld = RefusalReason("depends-on-held")
    /// Its keys or too many of its fragments are gone.
    package static let contentLost = RefusalReason("content-lost")
}
