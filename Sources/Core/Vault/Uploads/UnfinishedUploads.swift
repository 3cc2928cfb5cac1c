import KeyValue
package import LedgerCore
import Synchronization
import Threads

/// Unfinished uploads. Their slots and packs are stored as usual; a pending commit that never
/// expires protects them from collection, and their parts folder marks them as live.
extension Vault {
    /// Begins an upload that survives a crash from here on. Throws `refused` where the locator is
    /// taken.
    package func beginResumable(
        locator: Identifier, compartment: KeyScope, secret: LedgerCore.Digest
    ) async throws -> ResumableUpload {
        try reserve([locator])
        do {
            let keys = VersionKeys(secret: secret)
            let upload = try ResumableUpload(self, locator, keys, isNew: true)
            try await BlockingPool.run { [self] in
                try UploadParts(
                    locator, dataKey: keys.dataKey, vault: configuration.directory
                ).begin()
                try keystore.put([
                    keystore.seal(keys, of: locator, into: compartment, naming: .whileUploading)
                ])
            }
            return upload
        } catch {
            try? abandonUpload(locator)
            throw error
        }
    }

    /// An upload that was begun before; `nil` where there is none. One at a time MUST be used.
    package func resumable(_ locator: Identifier) throws -> ResumableUpload? {
        guard UploadParts.exist(locator, vault: configuration.directory),
            let slot = try keystore.slot(locator)
        else { return nil }
        return try ResumableUpload(self, locator, slot.keys, isNew: false)
    }

    /// Returns the unfinished uploads. MUST be called once after opening the vault, before any
    /// collection: it protects them from the collector, and releases those left half-created by a
    /// crash or omitted from a backup.
    package func unfinishedUploads() throws -> [Identifier] {
        var living: [Identifier] = []
        for locator in try UploadParts.locators(configuration.directory) {
            if try keystore.keeps(locator) {
                living.append(locator)
            } else {
                try forgetParts(locator)
            }
        }
        var lost: [Identifier] = []
        try keystore.namings(from: PendingCommit.whileUploading.endMs) {
            lost.append($0.locator)
            return true
        }
        for locator in lost where !living.contains(locator) {
            try keystore.rename(locator, from: [.whileUploading], to: .ended)
        }
        incoming.withLock { $0.formUnion(living) }
        return living
    }

    /// Lets the collector have what was stored. Blocking.
    func abandonUpload(_ locator: Identifier) throws {
        try UploadParts.remove(locator, vault: configuration.directory)
        // A complete upload's fate is decided by its transaction.
        if try keystore.keeps(locator), try !catalogue.containsWhole(locator) {
            try keystore.rename(locator, from: [.whileUploading], to: .ended)
        }
        release([locator])
    }

    /// Removes an upload's parts and releases its locator. Blocking.
    func forgetParts(_ locator: Identifier) throws {
        try UploadParts.remove(locator, vault: configuration.directory)
        release([locator])
    }
}

extension PendingCommit {
    /// A pending commit that never expires.
    static let whileUploading = PendingCommit(transaction: .zero, endMs: .max)
    /// A pending commit that has always expired, so the version is collected.
    static let ended = PendingCommit(transaction: .zero, endMs: 0)
}

extension Keystore {
    /// Replaces a version's pending commits, durably and atomically. Blocking.
    func rename(_ locator: Identifier, from old: [PendingCommit], to new: PendingCommit) throws {
        var batch = WriteBatch()
        for naming in old where naming != new {
            batch.delete(Self.namingKey(NamedVersion(locator: locator, naming: naming)))
        }
        let version = NamedVersion(locator: locator, naming: new)
        batch.put(Self.namingKey(version), version.row)
        try vaultErrors { try store.write(batch, durable: true) }
        revisit([version])
    }

    /// All pending commits of a version. Blocking.
    func namings(of locator: Identifier) throws -> [PendingCommit] {
        var found: [PendingCommit] = []
        try namings { version in
            if version.locator == locator { found.append(version.naming) }
            return true
        }
        return found
    }
}

extension Locations {
    /// A version's stored segments, in order, up to the first gap.
    func begun(_ locator: Identifier) throws -> [Location] {
        var found: [Location] = []
        try vaultErrors {
            try store.scan(prefix: [1] + locator.bytes) { _, value in
                guard let location = Location([UInt8](value)),
                    location.content.segment == UInt32(clamping: found.count)
                else { return .stop }
                found.append(location)
                return .continue
            }
        }
        return found
    }
}
