package import Crypto
import KeyValue
import LedgerCore
import Synchronization

/// Online rotation of the storage root key.
extension Keystore {
    /// Groups rewrapped per step; creating a key scope waits for the current step.
    private static let groupsAtOnce = 16
    /// Names of patients that are sealed anew in one step.
    private static let namesAtOnce = 1_000

    /// Rewraps all keyrings and patient-name rows under the newest storage root key and fresh group
    /// keys. Data keys and content are unchanged.
    ///
    /// Rows not yet rewrapped stay readable. Idempotent: an interrupted call can be repeated.
    ///
    /// - Parameter step: called after each step; throwing stops the rotation.
    func rewrap(_ step: () throws -> Void) throws {
        let opening = KeystoreOpening(store: store, keys: keys, file: generationFile)
        for start in stride(from: 0, to: Generation.groups, by: Self.groupsAtOnce) {
            let groups = start..<min(start + Self.groupsAtOnce, Generation.groups)
            try making.withLock { _ in
                try renewing.withLock { _ in try rewrap(groups, opening, step) }
            }
        }
        var last: [UInt8]? = [9]
        while let start = last {
            last = try making.withLock { _ in try resealNames(after: start) }
            try step()
        }
        var batch = WriteBatch()
        try opening.noteRootKey(in: &batch)
        try vaultErrors { try store.write(batch, durable: true) }
    }

    private func rewrap(
        _ groups: Range<Int>, _ opening: KeystoreOpening, _ step: () throws -> Void
    ) throws {
        var next = try opening.settled(generation.withLock { $0 }, isAlone: true)
        next.prepare(groups)
        try generationFile.write(next)
        advance(to: next, [])
        try step()
        var batch = WriteBatch()
        try rewrap(groups, next, [], opening, in: &batch)
        KeystoreOpening.note(next, in: &batch)
        try vaultErrors { try store.write(batch, durable: true) }
        try step()
        next.advance()
        try generationFile.write(next)
        advance(to: next, [])
        try step()
    }

    /// Returns the last row that was sealed anew; `nil` where none is left.
    private func resealNames(after start: [UInt8]) throws -> [UInt8]? {
        var rows: [(key: [UInt8], value: [UInt8])] = []
        try vaultErrors {
            try store.scan(prefix: [9], from: start + [0]) { key, value in
                rows.append(([UInt8](key), [UInt8](value)))
                return rows.count < Self.namesAtOnce ? .continue : .stop
            }
        }
        let wrappings = keys.wrappings
        var batch = WriteBatch()
        for (key, value) in rows {
            let opened = wrappings.lazy.compactMap {
                SealedValue.open(value, under: $0, binding: key)
            }.first
            // An undecryptable row is reported when it is read.
            guard let opened else { continue }
            batch.put(key, try SealedValue.seal(opened, under: wrappings[0], binding: key))
        }
        try vaultErrors { try store.write(batch, durable: true) }
        return rows.count < Self.namesAtOnce ? nil : rows.last?.key
    }
}

extension Vault {
    /// Rotates the storage root key and rewraps the keystore; no record is re-encrypted. Existing
    /// packs' tables of contents still need the old keys, so pass those to
    /// ``init(_:storageRootKey:earlierRootKeys:signer:)`` from then on. Idempotent, also after a
    /// crash. Blocking.
    package func renew(storageRootKey: SymmetricKey) throws {
        keys.move(to: storageRootKey)
        try keystore.rewrap {}
    }
}
