import LedgerCore
import SwiftProtobuf

extension PackRecord {
    /// Decodes the value of a row in the catalogue's changes.
    package init(row bytes: [UInt8]) throws {
        guard let record = PackRecord(try WirePackRecord(serializedBytes: bytes)) else {
            throw VaultError.refused("a pack's record cannot be decoded")
        }
        self = record
    }

    /// The pack's fragments, in the order of `fragments`. Throws if the bytes are not this pack.
    package func encode(_ bytes: [UInt8]) throws -> [ArraySlice<UInt8>] {
        let encoded = Fragment.encode(bytes, id: pack, code: code)
        guard encoded.map(\.digest) == fragments.map(\.digest) else {
            throw VaultError.damaged(place: "pack \(pack)", reason: "it differs from its record")
        }
        return encoded.map(\.bytes)
    }
}

extension Vault {
    /// A whole encrypted pack; `nil` if it has been deleted, or is lost for good.
    package func export(_ record: PackRecord) async throws -> [UInt8]? {
        if let own = try? fragments.ownFragments(record)?.read(0..<record.size), record.matches(own)
        {
            return own
        }
        do { return try await bytes(of: record) } catch {
            guard try catalogue.keeps(record.pack), let first = record.entries.first,
                try await !isLost(first.locator)
            else { return nil }
            throw error
        }
    }

    /// Writes the catalogue of a vault that has none, with the records that `fill` appends.
    package static func makeCatalogue(
        in directory: String, signer: CatalogueSigner,
        _ fill: (_ append: (PackRecord) throws -> Void) async throws -> Void
    ) async throws {
        let log = try CatalogueLog(
            directory: Catalogue.folder(directory), signer: signer, applied: nil
        ) { _, _ in }
        try await fill { _ = try log.append($0) }
    }
}
