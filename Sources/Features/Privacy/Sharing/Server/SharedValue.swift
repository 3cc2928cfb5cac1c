package import CairnKit
import FoundationEssentials

/// Points at a value of a `PatientRecordStore` that is shared with another member.
///
/// A member call carries it, so that the other member acts on the copy at once. It has only ids.
package struct SharedValue: Codable, Sendable {
    let record: String
    let version: UInt32
    let shares: [String]

    /// Notes that the caller saw a value that another member shared. That member is told, and
    /// enters it in its patient's access log.
    package static func noteRead(of record: Identifier, _ reader: RecordReader) throws {
        var note = AccessNote(.opening, of: nil, nil)
        let records = reader.records
        note.step = .order
        note.source = try records.index.found(record: record)?.data.share
        note.custodian = try records.state.record(record).flatMap { Identifier($0.custodian) }
        reader.trail.add(note, record: record)
    }
}

extension ShareExchange {
    /// Well within the time that a member call waits.
    private static let valueTime = Duration.seconds(3)
    /// Many times a page of text.
    private static let valueBytesMax = 65_536

    /// Shares a value's record and its later versions with the same feature at another member.
    ///
    /// - Returns: `nil` if something keeps it back, or a person has ended its share.
    package func share(
        value row: VersionRow, with member: Identifier, for purpose: PurposeOfUse,
        on ground: Disclosure.Ground
    ) async throws -> SharedValue? {
        // The audience is a member's id in place of a person's, so no rule lets anybody read the
        // copy.
        let shares = try await disclosures.open(
            Disclosure(
                [row.record], to: .person(member), at: member, for: purpose, on: ground,
                topic: row.record))
        guard !shares.isEmpty else { return nil }
        return SharedValue(
            record: "\(row.record)", version: row.version, shares: shares.map(\.description))
    }

    /// Waits for the copy of a member's value, and opens it.
    ///
    /// - Returns: `nil` if it was removed, or erased.
    /// - Throws: `NodeError.busy` if it has not arrived yet.
    package func receive<Value>(
        _ shared: SharedValue, from member: Identifier, in store: PatientRecordStore<Value>
    ) async throws -> PatientRecordStore<Value>.Entry? {
        guard let record = Identifier(hex: shared.record) else {
            throw NodeError(.badRequest, "a shared value has a malformed id")
        }
        let records = access.records
        let shares = shared.shares.compactMap { Digest(hex: $0) }
        let isHere = try await awaitCopies(of: shares, from: member, atMost: Self.valueTime) {
            try records.index.current(record: record)?.version ?? 0 >= shared.version
        }
        guard isHere, let found = try records.index.found(record: record) else {
            throw NodeError(.busy, "the shared request has not arrived yet")
        }
        guard found.row.isPrivate, found.data.share != nil,
            try records.state.record(record)?.custodian == member.bytes.field,
            try records.vault.contentSize(found.row.locator) <= Self.valueBytesMax
        else { throw NodeError(.forbidden, "record \(record) is not a request of that member") }
        return try await store.open([found]).first
    }
}
