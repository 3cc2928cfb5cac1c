import LedgerCore
import Threads

/// Content on its way into packs, in constant memory: a pack is cut whenever 8 MiB have come and
/// more follows. While it is written, the next one grows.
///
/// It needs a single owner: a second reference would copy the buffer.
struct GrowingContent: Sendable {
    let locator: Identifier
    let keys: VersionKeys
    /// The index of the current segment.
    private(set) var segment: UInt32
    /// Packs that are durable and that the catalogue does not name.
    private(set) var stored: [PackRecord] = []
    /// The previous pack, while it is written to the backends.
    private var leaving: ShieldedTask<PackRecord>?
    /// The chunk that comes next, sealed once it is known whether more follows.
    private var pending: [UInt8] = []
    private var builder: PackBuilder?
    /// Held while the pack under way has more than one chunk.
    private var place: Permits.Place?

    /// - Parameter segment: how many segments are stored already; each holds a whole pack.
    init(locator: Identifier, keys: VersionKeys, segment: UInt32 = 0) {
        self.locator = locator
        self.keys = keys
        self.segment = segment
    }

    /// Takes the next bytes.
    mutating func append(_ bytes: [UInt8], to vault: Vault) async throws {
        var rest = bytes[...]
        while !rest.isEmpty {
            if pending.count == Limits.chunkBytes { try await sealPending(isFinal: false, vault) }
            // Encrypt a whole non-final chunk without buffering it.
            if pending.isEmpty, rest.count > Limits.chunkBytes {
                try await seal(rest.prefix(Limits.chunkBytes), isFinal: false, vault)
                rest = rest.dropFirst(Limits.chunkBytes)
                continue
            }
            let part = rest.prefix(Limits.chunkBytes - pending.count)
            pending.append(contentsOf: part)
            rest = rest.dropFirst(part.count)
        }
    }

    /// Seals the end, and the sidecar with it.
    mutating func end(sidecar: [UInt8], in vault: Vault) async throws {
        try await sealPending(isFinal: true, vault)
        try await storeSegment(vault, last: sidecar)
        try await settle()
    }

    /// Waits for the pack in flight. Throws if its write failed and was rolled back.
    mutating func settle() async throws {
        guard let pack = leaving.take() else { return }
        stored.append(try await pack.value)
    }

    /// What is stored, once no pack is on its way.
    mutating func settled() async -> [PackRecord] {
        try? await settle()
        return stored
    }

    /// Stores the current pack if it is full, so that `rest` fits into one pack.
    ///
    /// - Parameter isFollowed: more bytes will come, so a whole pending chunk is not the last.
    mutating func storeFull(in vault: Vault, isFollowed: Bool = false) async throws {
        let isReady = isFollowed && pending.count == Limits.chunkBytes
        if isReady { try await sealPending(isFinal: false, vault) }
        if builder?.openSegmentSize == Limits.packPlaintextBytes { try await storeSegment(vault) }
    }

    /// Clears `stored` once the packs are in the catalogue.
    mutating func forgetStored() { stored = [] }

    /// The plaintext not yet in a stored pack. Resuming from it starts a new segment.
    func rest() throws -> [UInt8] {
        try (builder?.openedSegment(dataKey: keys.dataKey) ?? []) + pending
    }

    private mutating func sealPending(isFinal: Bool, _ vault: Vault) async throws {
        try await seal(pending[...], isFinal: isFinal, vault)
        pending.removeAll(keepingCapacity: true)
    }

    /// Seals a chunk into the pack under way; a full pack is stored first.
    private mutating func seal(
        _ chunk: ArraySlice<UInt8>, isFinal: Bool, _ vault: Vault
    ) async throws {
        try await storeFull(in: vault)
        if builder == nil {
            var builder = PackBuilder(capacity: chunk.count)
            builder.beginSegment(segment, of: locator, dataKey: keys.dataKey)
            self.builder = builder
        }
        if place == nil, let size = builder?.openSegmentSize, size > 0 {
            place = try await vault.growing.enter()
            builder?.reserveCapacity(Limits.packPlaintextBytes)
        }
        try builder?.addChunk(chunk, isFinal: isFinal)
    }

    /// Stores the pack under way; the last one also holds the sidecar.
    private mutating func storeSegment(_ vault: Vault, last sidecar: [UInt8]? = nil) async throws {
        try vault.checkFreeSpace()
        guard var builder = builder.take() else { return }
        builder.endSegment()
        if let sidecar {
            try builder.addSidecar(sidecar, locator: locator, dataKey: keys.dataKey)
        }
        let pack = try builder.finish(vault.keys)
        // Backpressure: only one pack is in flight at a time.
        try await settle()
        let isInner = segment > 0 && sidecar == nil
        segment += 1
        leaving = ShieldedTask { [place] in
            try await vault.store(pack, isInner: isInner, holding: place)
        }
        place = nil
    }
}

extension Vault {
    /// Writes an upload's pack, holding its memory permit until done.
    fileprivate func store(
        _ pack: Pack, isInner: Bool, holding place: Permits.Place?
    ) async throws -> PackRecord {
        // Only large packs need a permit, so small files do not wait for large ones.
        let isLarge = pack.bytes.count > 4 * Limits.chunkBytes
        let storing = isLarge ? try await self.storing.enter() : nil
        defer { withExtendedLifetime((place, storing)) {} }
        let record = try await spread(pack)
        // Inner packs on local disks are read from their fragments and not cached.
        if !isInner || !fragments.isNear(record) { await keepCopy(pack, as: record) }
        return record
    }
}
