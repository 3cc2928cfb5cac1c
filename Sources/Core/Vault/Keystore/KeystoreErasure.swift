import KeyValue
package import LedgerCore
import Synchronization
import Threads

/// Destroying keys so that nothing which was ever written opens what they sealed.
extension Keystore {
    /// What is done after each step; a crash may come there.
    package enum DestructionStep: CaseIterable, Sendable {
        /// The file of generations names the keys to come.
        case prepared
        /// The slots are gone, what is left is sealed anew.
        case committed
        /// The keys before are gone.
        case advanced
    }

    /// Slots that are read together, and sealed anew on one core.
    private static let slotsAtOnce = 512

    /// Forgets the keys of versions for good, and gives the compartments that held them a new
    /// epoch: the slots that are left are sealed under it, keyrings are wrapped under keys that did
    /// not exist before, and what wrapped them is written over. No older copy of the keystore opens
    /// the versions with any key that exists afterwards.
    ///
    /// Idempotent: versions without keys are fine, and a call that a crash or a failure cut off is
    /// made again.
    ///
    /// - Parameters:
    ///   - handles: of further keyrings that get a new epoch.
    ///   - note: a row that is written in the same step.
    ///   - step: called after each step; where it throws, nothing further is done.
    package func destroy(
        _ locators: [Identifier], rotating handles: [Identifier] = [],
        noting note: (key: [UInt8], value: [UInt8])?, _ step: (DestructionStep) throws -> Void
    ) throws {
        // The primary destroys them, and this keystore follows.
        if generationFile.slot.isReplica { return }
        try making.withLock { _ in
            try renewing.withLock { _ in
                try renew(locators, rotating: handles, noting: note, step)
            }
        }
    }

    /// Rewrites the store's files, so that they hold nothing of what was deleted or sealed anew. No
    /// key opens it any more; this is for whoever looks at the files, and large ones are left to
    /// the store. Blocking.
    func compactAndPurge() throws {
        try vaultErrors { try store.compactAndPurge(upTo: Limits.scouredBytes) }
    }

    private func renew(
        _ locators: [Identifier], rotating handles: [Identifier],
        noting note: (key: [UInt8], value: [UInt8])?, _ step: (DestructionStep) throws -> Void
    ) throws {
        let opening = KeystoreOpening(store: store, keys: keys, file: generationFile)
        var next = try opening.settled(generation.withLock { $0 }, isAlone: true)
        advance(to: next, [])
        let old = try compartments(of: locators, and: handles)
        next.prepare(Set(old.map { Generation.group($0.compartment.handle) }))
        try generationFile.write(next)
        advance(to: next, [])
        try step(.prepared)
        var batch = WriteBatch()
        let renewed = try old.map { try renew($0, without: Set(locators), in: &batch) }
        let groups = Set(renewed.map { Generation.group($0.compartment.handle) })
        try rewrap(groups.sorted(), next, renewed, opening, in: &batch)
        KeystoreOpening.note(next, in: &batch)
        if let note { batch.put(note.key, note.value) }
        try vaultErrors { try store.write(batch, durable: true) }
        advance(to: next, renewed)
        try step(.committed)
        next.advance()
        try generationFile.write(next)
        advance(to: next, [])
        try step(.advanced)
    }

    /// The keyrings of the compartments that hold the versions, and others, by handle.
    private func compartments(
        of locators: [Identifier], and others: [Identifier]
    ) throws -> [Keyring] {
        var handles = Set(others)
        for start in stride(from: 0, to: locators.count, by: Self.slotsAtOnce) {
            let part = locators[start..<min(start + Self.slotsAtOnce, locators.count)]
            let rows = try vaultErrors { try store.get(many: part.map(Self.slotKey)) }
            for case let row? in rows { Slot(row).map { _ = handles.insert($0.handle) } }
        }
        return try handles.sorted().compactMap { try keyring($0) }
    }

    /// Seals what a compartment keeps under its next epoch. A slot that does not open is left as it
    /// is: nobody loses by it.
    private func renew(
        _ keyring: Keyring, without gone: Set<Identifier>, in batch: inout WriteBatch
    ) throws -> Keyring {
        let handle = keyring.compartment.handle
        let next = keyring.renewed()
        var kept: [Identifier] = []
        var dropped: [Identifier] = []
        try locators(in: handle) {
            if gone.contains($0) { dropped.append($0) } else { kept.append($0) }
        }
        for locator in dropped {
            batch.delete(Self.slotKey(locator))
            batch.delete(Self.memberKey(handle, locator))
        }
        let parts = stride(from: 0, to: kept.count, by: Self.slotsAtOnce).map { start in
            Array(kept[start..<min(start + Self.slotsAtOnce, kept.count)])
        }
        let rows = try AllCores.map(parts.count) { [self] in
            try resealed(parts[$0], from: keyring, to: next)
        }
        for (key, row) in rows.joined() { batch.put(key, row) }
        return next
    }

    /// Rows of slots under another epoch.
    private func resealed(
        _ locators: [Identifier], from keyring: Keyring, to next: Keyring
    ) throws -> [(key: [UInt8], row: [UInt8])] {
        let keys = locators.map(Self.slotKey)
        let rows = try vaultErrors { try store.get(many: keys) }
        var resealed: [(key: [UInt8], row: [UInt8])] = []
        resealed.reserveCapacity(keys.count)
        for (locator, (key, row)) in zip(locators, zip(keys, rows)) {
            guard let slot = row.flatMap({ Slot($0) }), slot.handle == keyring.compartment.handle,
                let root = keyring.slotRoots[slot.epoch],
                let opened = try? slot.open(locator, root: root)
            else { continue }
            resealed.append((key, try Slot(opened, locator: locator, keyring: next).encoded))
        }
        return resealed
    }

    /// Wraps all keyrings of the groups that change under the keys to come.
    func rewrap(
        _ groups: some Sequence<Int>, _ next: Generation, _ renewed: [Keyring],
        _ opening: KeystoreOpening, in batch: inout WriteBatch
    ) throws {
        let new = Dictionary(
            uniqueKeysWithValues: renewed.map { ([2] + $0.compartment.handle.bytes, $0) })
        for group in groups {
            var rows: [(key: [UInt8], value: [UInt8])] = []
            try vaultErrors {
                try store.scan(prefix: [2, UInt8(group)]) { key, value in
                    rows.append(([UInt8](key), [UInt8](value)))
                    return .continue
                }
            }
            for (key, value) in rows {
                // Ring keys that end here must not get under the new wrapping, not even in the log.
                if let keyring = new[key] {
                    let handle = keyring.compartment.handle
                    batch.put(key, try keyring.encoded(next.wrapping(handle, keys)))
                } else {
                    batch.put(key, try opening.rewrapped(value, key: key, next))
                }
            }
        }
    }

    /// Forgets which patient a name meant. Who uses the name again is somebody else.
    package func forgetPatient(named name: String) throws {
        try making.withLock { _ in
            var batch = WriteBatch()
            for place in keys.places(ofName: name) { batch.delete([9] + place) }
            // Afterwards the index forgets the name for good, and nobody could ask for this again.
            try vaultErrors { try store.write(batch, durable: true) }
        }
    }
}
