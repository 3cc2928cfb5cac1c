import ChainStore
import Crypto
import Foundation
import LedgerCore

/// A place in the order of a query, such as where a page ended.
struct IndexCursor: Hashable, Comparable {
    /// Which sort it belongs to.
    private let order: UInt8
    let lastUpdatedMs: Int64
    let resource: Int64
    /// For `IndexSort.keys`, bytes that sort as the keys do.
    let key: [UInt8]

    private static let version: UInt8 = 1
    private static let fixedBytes = 18

    fileprivate var bytes: [UInt8] {
        var bytes = [IndexCursor.version, order]
        bytes.append(bigEndian: lastUpdatedMs)
        bytes.append(bigEndian: resource)
        return bytes + key
    }

    init(sort: IndexSort, lastUpdatedMs: Int64, resource: Int64, key: [UInt8] = []) {
        order = sort.number
        self.lastUpdatedMs = lastUpdatedMs
        self.resource = resource
        self.key = key
    }

    fileprivate init?(_ bytes: [UInt8], sort: IndexSort) {
        guard bytes.count >= IndexCursor.fixedBytes, bytes[0] == IndexCursor.version,
            bytes[1] == sort.number
        else { return nil }
        order = bytes[1]
        lastUpdatedMs = bytes.bigEndian(Int64.self, at: 2)
        resource = bytes.bigEndian(Int64.self, at: 10)
        key = Array(bytes[IndexCursor.fixedBytes...])
    }

    static func < (left: IndexCursor, right: IndexCursor) -> Bool {
        switch left.order {
        case IndexSort.lastUpdatedAscending.number:
            (left.lastUpdatedMs, left.resource) < (right.lastUpdatedMs, right.resource)
        case IndexSort.lastUpdatedDescending.number:
            (left.lastUpdatedMs, left.resource) > (right.lastUpdatedMs, right.resource)
        case _ where left.key == right.key: left.resource < right.resource
        default: left.key.lexicographicallyPrecedes(right.key)
        }
    }
}

extension IndexSort {
    fileprivate var number: UInt8 {
        switch self {
        case .creation: 0
        case .lastUpdatedAscending: 1
        case .lastUpdatedDescending: 2
        case .keys: 3
        }
    }
}

/// Encrypts cursors with AES-256-GCM before they leave the node. They contain row ids, whose gaps
/// would reveal how many records are hidden.
struct CursorSeal: Sendable {
    private let key: SymmetricKey

    /// Cursors survive restarts and erasures: their key derives from the storage root key alone.
    init(storageRootKey: SymmetricKey) {
        key = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: storageRootKey, info: Domain.indexCursor.prefix,
            outputByteCount: 32)
    }

    /// Encrypts a cursor as unpadded base64url, whose length reveals nothing about hidden rows.
    func text(_ cursor: IndexCursor) throws -> String { try text(sealing: cursor.bytes) }

    /// Encrypts an arbitrary position like a cursor.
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
