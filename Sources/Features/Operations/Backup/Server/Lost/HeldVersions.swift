import CairnKit
import FoundationEssentials

/// Returns copies to their custodian, which has lost the originals.
struct HeldVersions: MemberCallHandler {
    /// A copy, or the part of it from `offset` on.
    struct Item: Codable, Sendable {
        let record: Identifier
        let version: UInt32
        /// The holder says which transaction wrote it.
        var transaction: Digest?
        var offset = 0
    }

    struct Piece: Codable, Sendable {
        let sidecar: Data
        let secret: Digest
        /// The Patient under which it is filed.
        let patient: Identifier?
        var content: Data
    }

    /// Asks which of some items are held.
    static let list = "held-versions"
    /// Asks for an item's next piece.
    static let fetch = "held-version"
    static let itemsMax = 1_024
    private static let pieceBytes = 256 << 10

    let records: Records

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        if call.name == Self.list {
            return try call.question(as: [Item].self).prefix(Self.itemsMax).compactMap { item in
                try copy(item, of: call.member).map {
                    Item(
                        record: item.record, version: item.version,
                        transaction: $0.place.transaction)
                }
            }
        }
        guard call.name == Self.fetch else { return nil }
        let (item, vault) = (try call.question(as: Item.self), records.vault)
        guard let row = try copy(item, of: call.member)?.row,
            let slot = try vault.keystore.slot(row.locator),
            case let size = try vault.contentSize(row.locator), (0...size).contains(item.offset)
        else { throw NodeError(.notFound, "the member no longer has this copy") }
        let sidecar = try await vault.openSidecar(row.locator)
        let patient = try Sidecar(bytes: sidecar).patient.flatMap {
            try records.index.records(ofSubject: $0, type: "Patient").first?.record
        }
        let range = item.offset..<min(size, item.offset + Self.pieceBytes)
        return Piece(
            sidecar: Data(sidecar), secret: slot.keys.secret,
            patient: try patient.flatMap { try records.state.isOwn($0, call.member) ? $0 : nil },
            content: range.isEmpty ? Data() : Data(try await vault.openRange(row.locator, range)))
    }

    private func copy(_ item: Item, of custodian: Identifier) throws -> (
        row: VersionRow, place: Records.Place
    )? {
        guard let entry = try records.state.record(item.record), entry.erasure.isEmpty,
            Identifier(entry.custodian) == custodian
        else { return nil }
        return try records.index.places(of: item.record).first { $0.row.version == item.version }
    }
}
