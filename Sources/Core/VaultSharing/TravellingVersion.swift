import Crypto
import FoundationEssentials
import KeyValue
package import LedgerCore
package import Vault

/// Exports a version's keys and ciphertext to other nodes. Ciphertext is sent as stored, unless it
/// is compressed: release 0.4.0 could not read that.
extension Vault {
    /// The version's key slot under a ring: the stored one if it matches, otherwise re-encrypted.
    package func slot(of locator: Identifier, under ring: Ring) throws -> [UInt8] {
        let row = try vaultErrors { try keystore.store.get(Keystore.slotKey(locator)) }
        if let row, let slot = Slot(row), slot.handle == ring.handle, slot.epoch == ring.epoch {
            return row
        }
        guard let opened = try keystore.slot(locator) else {
            throw VaultError.unknown(locator: locator)
        }
        return try Slot(opened.keys, locator: locator, keyring: ring.keyring).encoded
    }

    /// How many segments a version's content has.
    package func segmentCount(_ locator: Identifier) throws -> Int {
        try locate(locator).locations.count
    }

    /// One segment of a version's content, sealed.
    package func segment(_ number: Int, of locator: Identifier) async throws -> WireSealedSegment {
        let located = try locate(locator)
        guard located.locations.indices.contains(number) else {
            throw VaultError.refused("no segment \(number) among \(located.locations.count)")
        }
        let location = located.locations[number]
        let entry = location.content
        var wire = WireSealedSegment()
        wire.number = entry.segment
        wire.plaintextSize = UInt32(entry.plaintextSize)
        wire.firstChunk = entry.firstChunk
        wire.final = entry.isFinal
        guard let key = try keystore.slot(locator)?.keys.dataKey else {
            throw VaultError.unknown(locator: locator)
        }
        wire.sealed = try await withPack(location.pack) { source in
            // Always decrypt: nothing else verifies bytes that are read in place.
            let sealed = try source.read(entry.range)
            let content = try entry.open(sealed, dataKey: key)
            guard entry.compressedSize != nil else { return Data(sealed) }
            return Data(try Seal.seal(content, locator: locator, dataKey: key))
        }
        return wire
    }

    /// Seals something that goes with a version, under the version's data key.
    package func sealBeside(_ bytes: [UInt8], _ locator: Identifier) throws -> [UInt8] {
        guard let opened = try keystore.slot(locator) else {
            throw VaultError.unknown(locator: locator)
        }
        var sealed: [UInt8] = []
        try Seal.sealSidecar(
            bytes, locator: locator, dataKey: opened.keys.dataKey, into: &sealed)
        return sealed
    }
}

extension WireSharedVersion {
    /// Fills in other content than the stored one. It gets keys of its own, since the stored ones
    /// would open all of the version, and its secret would confirm a guess.
    ///
    /// - Returns: false if the content exceeds one segment.
    package mutating func seal(
        _ content: [UInt8], beside metadata: [UInt8], locator: Identifier, under ring: Ring
    ) throws -> Bool {
        guard content.count <= Limits.packPlaintextBytes else { return false }
        let keys = VersionKeys(secret: .random())
        slot = Data(try Slot(keys, locator: locator, keyring: ring.keyring).encoded)
        var sealed: [UInt8] = []
        try Seal.sealSidecar(metadata, locator: locator, dataKey: keys.dataKey, into: &sealed)
        beside = Data(sealed)
        var segment = WireSealedSegment()
        segment.plaintextSize = UInt32(content.count)
        segment.final = true
        segment.sealed = Data(try Seal.seal(content, locator: locator, dataKey: keys.dataKey))
        segments = [segment]
        return true
    }
}

/// A version of another member while it is being opened here. Its keys are never kept: what comes
/// out goes into this vault under fresh ones.
package struct ArrivingVersion: Sendable {
    private let locator: Identifier
    private let keys: VersionKeys

    /// Opens the keys of a version that came with a ring.
    package init(
        slot bytes: [UInt8], locator: Identifier, ring: Ring
    ) throws(KeyringFault) {
        guard let slot = Slot(bytes) else { throw .malformed }
        guard slot.handle == ring.handle else { throw .otherHandle }
        guard slot.epoch == ring.epoch, let root = ring.keyring.slotRoots[ring.epoch] else {
            throw .otherEpoch
        }
        guard let keys = try? slot.open(locator, root: root) else { throw .slotAltered }
        self.locator = locator
        self.keys = keys
    }

    /// Opens the commitment.
    package var secret: LedgerCore.Digest { keys.secret }

    /// Decrypts metadata encrypted by `sealBeside`.
    package func openBeside(_ sealed: [UInt8]) throws -> [UInt8] {
        try Seal.openSidecar(sealed[...], locator: locator, dataKey: keys.dataKey)
    }

    /// Decrypts a segment. Throws if it belongs to another version or was altered.
    package func open(_ wire: WireSealedSegment) throws -> [UInt8] {
        let sealed = [UInt8](wire.sealed)
        let entry = PackEntry(
            locator: locator, segment: wire.number, kind: .content, offset: 0,
            plaintextSize: Int(wire.plaintextSize), firstChunk: wire.firstChunk,
            isFinal: wire.final)
        guard entry.plaintextSize <= Limits.packPlaintextBytes, wire.firstChunk < 1 << 40,
            sealed.count == entry.size
        else { throw VaultError.refused("a segment has a wrong size") }
        return try entry.open(sealed[...], dataKey: keys.dataKey)
    }
}

extension PackEntry {
    /// The content of a whole segment.
    fileprivate func open(_ sealed: ArraySlice<UInt8>, dataKey: SymmetricKey) throws -> [UInt8] {
        var content: [UInt8] = []
        content.reserveCapacity(plaintextSize)
        let salt = Array(sealed.prefix(Limits.saltBytes))
        try Seal.openChunks(
            0..<chunkCount, of: self, key: Seal.segmentKey(dataKey, salt: salt, locator, segment),
            sealed: sealed.dropFirst(Limits.saltBytes), into: &content)
        return content
    }
}
