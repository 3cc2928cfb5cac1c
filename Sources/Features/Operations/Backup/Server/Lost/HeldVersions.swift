import CairnKit
import Erasure
import FoundationEssentials

/// Returns copies to their custodian, which has lost the originals.
struct HeldVersions: MemberCallHandler {
    /// A copy, or the part of it from `offset` on.
    struct Item: Codable, Sendable {
        let record: Identifier
        let version: UInt32
        /// The transaction that wrote the version, as reported by the copy's holder.
        var transaction: Digest?
        /// The Patient under which the holder has filed the copy.
        var patient: Identifier?
        /// An excerpt cannot be taken back, but must be destroyed like any stranded copy.
        var isExcerpt: Bool?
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
    /// Has the copies of some items' records destroyed.
    static let drop = "drop-versions"
    static let itemsMax = 1_024
    private static let pieceBytes = 256 << 10

    let records: Records
    let eraser: Eraser

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        if call.name == Self.list {
            var held = [Item]()
            for item in try call.question(as: [Item].self).prefix(Self.itemsMax) {
                guard let (row, place) = try copy(item, of: call.member) else { continue }
                let sidecar = try Sidecar(bytes: await records.vault.openSidecar(row.locator))
                held.append(
                    Item(
                        record: item.record, version: item.version, transaction: place.transaction,
                        patient: try patient(of: row, at: call.member),
                        isExcerpt: sidecar.has(.excerpt)))
            }
            return held
        }
        if call.name == Self.drop { return try await drop(call.question(), of: call.member) }
        guard call.name == Self.fetch else { return nil }
        let item = try call.question(as: Item.self)
        let vault = records.vault
        guard let row = try copy(item, of: call.member)?.row,
            let slot = try vault.keystore.slot(row.locator),
            case let size = try vault.contentSize(row.locator), (0...size).contains(item.offset)
        else { throw NodeError(.notFound, "the member no longer has this copy") }
        let sidecar = try await vault.openSidecar(row.locator)
        let range = item.offset..<min(size, item.offset + Self.pieceBytes)
        return Piece(
            sidecar: Data(sidecar), secret: slot.keys.secret,
            patient: try patient(of: row, at: call.member),
            content: range.isEmpty ? Data() : Data(try await vault.openRange(row.locator, range)))
    }

    private func drop(_ items: [Item], of custodian: Identifier) async throws -> Bool {
        let turn = await eraser.copyTurns.take(Eraser.copies)
        defer { turn.end() }
        let found = try items.filter { try copy($0, of: custodian) != nil }.compactMap {
            try records.index.found(record: $0.record)
        }
        for case (let share?, let some) in Dictionary(grouping: found, by: \.data.share) {
            try await eraser.withdraw(
                Set(some.map(\.row.record)), of: share, from: custodian.bytes.field)
        }
        return true
    }

    private func patient(of row: VersionRow, at custodian: Identifier) throws -> Identifier? {
        let index = records.index
        let subject =
            try row.type == "Binary"
            ? index.found(naming: row).first?.data.subject : index.subject(of: row.record)
        return try subject.flatMap {
            try index.records(ofSubject: $0, type: "Patient").map(\.record).first {
                try records.state.isOwn($0, custodian)
            }
        }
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
