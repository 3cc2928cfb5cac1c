import KeyValue
import LedgerCore

/// Reconciles a keystore's rows with its generation file, also after a crash. A rotation writes the
/// pending keys to the file, then the rewrapped rows and the file's sequence in one batch, then
/// drops the old keys from the file.
struct KeystoreOpening {
    let store: KeyValueStore
    let keys: StorageKeys
    let file: GenerationFile

    private static let checkKey: [UInt8] = [0]
    private static let checkText = Array("cairn/v1/keystore-check".utf8) + [0]
    private static let sequenceKey: [UInt8] = [10]
    /// Keyrings that are wrapped anew in one step.
    private static let stepKeyrings = 1_000

    /// Records in a batch that the rows are wrapped under a generation's pending keys.
    static func note(_ generation: Generation, in batch: inout WriteBatch) {
        var value: [UInt8] = []
        value.append(bigEndian: generation.sequence)
        batch.put(sequenceKey, value)
    }

    /// Throws `wrongRootKey` where the store is another storage root key's, `damaged` where the
    /// file is missing.
    func generation(readOnly: Bool) throws -> Generation {
        let isNew = try checkRootKey()
        guard let (found, isAlone) = try file.read() else {
            guard try applied() == nil else {
                throw VaultError.damaged(
                    place: file.path,
                    reason: "missing or altered; no keyring can be decrypted without it")
            }
            if readOnly { return .plain }
            if isNew { return try establish(.fresh()) }
            let beginning = Generation.beginning()
            try file.create(beginning)
            return try settled(beginning, isAlone: true)
        }
        if readOnly { return found }
        if isNew { return try establish(found) }
        return try settled(found, isAlone: isAlone)
    }

    /// Whether the store is new.
    private func checkRootKey() throws -> Bool {
        guard let sealed = try vaultErrors({ try store.get(Self.checkKey) }) else { return true }
        let isOpen = keys.wrappings.contains {
            SealedValue.open(sealed, under: $0, binding: Self.checkText) == Self.checkText
        }
        guard isOpen else { throw VaultError.wrongRootKey }
        return false
    }

    /// Notes which storage root key the store is under.
    func noteRootKey(in batch: inout WriteBatch) throws {
        batch.put(
            Self.checkKey,
            try SealedValue.seal(Self.checkText, under: keys.wrapping, binding: Self.checkText))
    }

    private func establish(_ generation: Generation) throws -> Generation {
        try file.create(generation)
        var batch = WriteBatch()
        try noteRootKey(in: &batch)
        Self.note(generation, in: &batch)
        try vaultErrors { try store.write(batch, durable: true) }
        return generation
    }

    private func applied() throws -> UInt64? {
        try vaultErrors { try store.get(Self.sequenceKey) }.map { UInt64(bigEndian: $0) }
    }

    /// Completes or rolls back an interrupted rotation.
    func settled(_ found: Generation, isAlone: Bool) throws -> Generation {
        var generation = found
        if generation.isBeginning {
            try wrapAll(generation)
            generation.advance()
        } else if generation.isChanging {
            if try applied() == generation.sequence {
                generation.advance()
            } else {
                try beginLog()
                generation.giveUp()
            }
        } else if isAlone {
            return generation
        } else {
            generation.giveUp()
        }
        try file.write(generation)
        return generation
    }

    /// Starts a fresh write-ahead log. A write whose fsync failed may be complete in the old one,
    /// and the next start would replay rows wrapped under discarded keys.
    private func beginLog() throws {
        guard let sequence = try vaultErrors({ try store.get(Self.sequenceKey) }) else { return }
        var batch = WriteBatch()
        // With an empty memtable, the flush would not switch logs.
        batch.put(Self.sequenceKey, sequence)
        try vaultErrors {
            try store.write(batch, durable: true)
            try store.flush()
        }
    }

    /// Wraps all keyrings under the pending keys; some may be already.
    private func wrapAll(_ generation: Generation) throws {
        var last: [UInt8]? = [2]
        while let start = last {
            last = nil
            var rows: [(key: [UInt8], value: [UInt8])] = []
            try vaultErrors {
                try store.scan(prefix: [2], from: start + [0]) { key, value in
                    rows.append(([UInt8](key), [UInt8](value)))
                    return rows.count < Self.stepKeyrings ? .continue : .stop
                }
            }
            var batch = WriteBatch()
            for (key, value) in rows {
                batch.put(key, try rewrapped(value, key: key, generation))
            }
            if rows.count == Self.stepKeyrings { last = rows.last?.key }
            if last == nil { Self.note(generation, in: &batch) }
            try vaultErrors { try store.write(batch, durable: last == nil) }
        }
    }

    /// Rewraps a keyring's row under the pending keys.
    func rewrapped(_ row: [UInt8], key: [UInt8], _ generation: Generation) throws -> [UInt8] {
        guard let handle = Identifier(key.dropFirst()) else {
            throw VaultError.damaged(
                place: store.path, reason: "a keyring's row has an invalid key")
        }
        return try Keyring(row, of: handle, wrapping: generation.candidates(handle, keys))
            .encoded(generation.wrapping(handle, keys))
    }
}
