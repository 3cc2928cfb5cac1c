package import Crypto
import KeyValue
import LedgerCore
import Synchronization

/// Another storage root key, while the keystore is used.
extension Keystore {
    /// Groups of keyrings that are wrapped anew in one step: whoever needs a new compartment waits
    /// for one.
    private static let groupsAtOnce = 16
    /// Names of patients that are sealed anew in one step.
    private static let namesAtOnce = 1_000

    /// Wraps all keyrings, and what belongs to names, under the newest storage root key and under
    /// keys that did not exist before. The records' own keys stay, and so does all that they seal.
    ///
    /// What is not reached opens as before. Idempotent: a call that a crash or a failure cut off is
    /// made again.
    ///
    /// - Parameter step: called after each step; where it throws, nothing further is done.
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
            // One that does not open is told to whoever asks for it.
            guard let opened else { continue }
            batch.put(key, try SealedValue.seal(opened, under: wrappings[0], binding: key))
        }
        try vaultErrors { try store.write(batch, durable: true) }
        return rows.count < Self.namesAtOnce ? nil : rows.last?.key
    }
}

extension Vault {
    /// Goes over to another storage root key: seals under it from now on, and wraps the keystore
    /// anew; no record is sealed again. Packs keep their tables of contents, so that the keys
    /// before are given to ``init(_:storageRootKey:earlierRootKeys:signer:)`` from then on.
    /// Idempotent, also after a crash. Blocking.
    package func renew(storageRootKey: SymmetricKey) throws {
        keys.move(to: storageRootKey)
        try keystore.rewrap {}
    }
}
