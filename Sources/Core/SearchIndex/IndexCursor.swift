import ChainStore
import Crypto
import Foundation
import LedgerCore

/// Where a page ended: the sort key of its last row.
struct IndexCursor: Hashable {
    let sort: IndexSort
    let lastUpdatedMs: Int64
    let resource: Int64

    private static let version: UInt8 = 1
    private static let bytesCount = 18

    fileprivate var bytes: [UInt8] {
        var bytes = [IndexCursor.version, sort.rawValue]
        bytes.append(bigEndian: lastUpdatedMs)
        bytes.append(bigEndian: resource)
        return bytes
    }

    init(sort: IndexSort, lastUpdatedMs: Int64, resource: Int64) {
        self.sort = sort
        self.lastUpdatedMs = lastUpdatedMs
        self.resource = resource
    }

    fileprivate init?(_ bytes: [UInt8], sort: IndexSort) {
        guard bytes.count == IndexCursor.bytesCount, bytes[0] == IndexCursor.version,
            bytes[1] == sort.rawValue
        else { return nil }
        self.sort = sort
        lastUpdatedMs = bytes.bigEndian(Int64.self, at: 2)
        resource = bytes.bigEndian(Int64.self, at: 10)
    }
}

/// Cursors as they leave the node, sealed by AES-256-GCM. They name rows by their numbers, and the
/// gaps between numbers would tell how much lies there that is not shown.
struct CursorSeal: Sendable {
    private let key: SymmetricKey

    /// Cursors outlast a restart and an erasure, for their key follows from the node's alone.
    init(storageRootKey: SymmetricKey) {
        key = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: storageRootKey, info: Domain.indexCursor.prefix,
            outputByteCount: 32)
    }

    /// Unpadded base64url, always of the same length.
    func text(_ cursor: IndexCursor) throws -> String { try text(sealing: cursor.bytes) }

    /// The same of any position.
    func text(sealing bytes: [UInt8]) throws -> String {
        let box = try AES.GCM.seal(bytes, using: key)
        return Base64.encodeURL([UInt8](box.nonce) + [UInt8](box.ciphertext) + [UInt8](box.tag))
    }

    /// Reads one of this node's cursors back.
    ///
    /// - Throws: `IndexError.cursorUnusable` for any other text, and one of another sort.
    func cursor(_ text: String, sort: IndexSort) throws -> IndexCursor {
        guard let cursor = IndexCursor(try bytes(opening: text), sort: sort) else {
            throw IndexError.cursorUnusable
        }
        return cursor
    }

    /// The position that `text(sealing:)` was given.
    func bytes(opening text: String) throws -> [UInt8] {
        guard let bytes = Base64.decodeURL(text),
            let box = try? AES.GCM.SealedBox(combined: bytes),
            let opened = try? AES.GCM.open(box, using: key)
        else { throw IndexError.cursorUnusable }
        return [UInt8](opened)
    }
}
