import Glibc
package import LedgerCore
import NodeSupport

/// `DIR/erasures`: signed erasure receipts and their certificates.
package struct ReceiptFolder: Sendable {
    package let path: String

    package init(path: String) {
        self.path = path
    }

    private func receipt(_ id: Digest) -> String { "\(path)/\(id).receipt" }
    private func certificate(_ id: Digest) -> String { "\(path)/\(id).certificate" }

    private func content(of path: String) throws -> [UInt8]? {
        try FileSystem.readIfPresent(path, limitBytes: CertificateFile.bytesMax)
    }

    /// The receipt that was signed; `nil` where there is none.
    package func read(_ id: Digest) throws -> WireSignedReceipt? { try read(receipt(id)) }

    /// A damaged receipt counts as absent: its signer has a copy, and it must not stop a node.
    private func read(_ path: String) throws -> WireSignedReceipt? {
        guard let bytes = try content(of: path) else { return nil }
        return try? Wire.decode(
            WireSignedReceipt.self, from: bytes, what: "receipt",
            limitBytes: CertificateFile.bytesMax)
    }

    /// Keeps a receipt. The ledger names it by its digest, so there is never a second one.
    package func keep(_ signed: WireSignedReceipt, _ id: Digest) throws {
        try FileSystem.writePrivate(Wire.encode(signed), to: receipt(id))
    }

    private func receipt(_ id: Digest, of member: Identifier) -> String {
        "\(path)/\(id).\(member)"
    }

    /// The receipt of another member's node; `nil` if it has not arrived.
    package func read(_ id: Digest, of member: Identifier) throws -> WireSignedReceipt? {
        try read(receipt(id, of: member))
    }

    /// Keeps another member's receipt.
    package func keep(_ signed: WireSignedReceipt, _ id: Digest, of member: Identifier) throws {
        try FileSystem.writePrivate(Wire.encode(signed), to: receipt(id, of: member))
    }

    /// The erasures of which there are receipts.
    package func ids() throws -> [Digest] {
        if FileSystem.isAbsent(path) { return [] }
        return try FileSystem.names(in: path).compactMap {
            $0.hasSuffix(".receipt") ? Digest(hex: String($0.dropLast(8))) : nil
        }
    }

    /// The files of `keepRestored`: the locators, and the records.
    package static let restoredNames = ["restored", "restored-records"]

    private var restored: String { "\(path)/\(Self.restoredNames[0])" }
    private var restoredRecords: String { "\(path)/\(Self.restoredNames[1])" }

    /// Adds to what was erased after the restored backup, whose ledger lacks those erasures.
    package func keepRestored(locators: Set<Identifier>, records: Set<Identifier>) throws {
        for (file, added) in [(restored, locators), (restoredRecords, records)] {
            let all = try added.union(identifiers(in: file))
            try FileSystem.writePrivate(all.sorted().flatMap(\.bytes), to: file)
        }
    }

    /// The locators that `keepRestored` noted.
    package func readRestored() throws -> Set<Identifier> { try identifiers(in: restored) }

    /// The records that `keepRestored` noted.
    func readRestoredRecords() throws -> Set<Identifier> { try identifiers(in: restoredRecords) }

    private func identifiers(in file: String) throws -> Set<Identifier> {
        let bytes = try content(of: file) ?? []
        return Set(
            stride(from: 0, to: bytes.count, by: Identifier.size).compactMap {
                Identifier(bytes[$0..<min($0 + Identifier.size, bytes.count)])
            })
    }

    /// A complete certificate, if one was saved.
    package func readCertificate(_ id: Digest) throws -> [UInt8]? {
        try content(of: certificate(id))
    }

    package func keepCertificate(_ bytes: [UInt8], _ id: Digest) throws {
        try FileSystem.writePrivate(bytes, to: certificate(id))
    }
}
