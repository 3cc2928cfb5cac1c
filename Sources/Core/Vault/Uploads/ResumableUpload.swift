package import LedgerCore
import Threads

/// An upload that outlives its connection and the process.
///
/// Contract:
/// - Bytes appended before `keep` returned survive a crash. Later bytes survive if they are in
///   packs, unless they were provisional: `revert` discards those.
/// - A call that throws discards what is not durable; `sizeBytes` tells how much remains.
/// - After `keep` it holds no buffers.
/// - Nothing is readable before `finish` returns. Then `release` ends the upload, or `abandon`
///   gives it up, also after a crash.
/// - Only one copy of this value may be mutated.
package struct ResumableUpload: Sendable {
    package let locator: Identifier
    /// Bytes appended so far.
    package private(set) var sizeBytes = 0
    /// Whether all content is encrypted and stored, and can be read.
    package private(set) var isWhole = false
    private let vault: Vault
    private let keys: VersionKeys
    private let parts: UploadParts
    /// Hashes the bytes appended; `nil` if they must be read back first.
    private var hasher: ContentHasher?
    /// `nil` while the upload is idle.
    private var content: GrowingContent?
    /// The state at the last durable point.
    private var kept = Kept()

    private struct Kept {
        var sizeBytes = 0
        /// The number of whole packs stored.
        var segment: UInt32 = 0
        var hasher: ContentHasher?
    }

    /// - Parameter isNew: whether nothing of the upload has been stored yet.
    init(_ vault: Vault, _ locator: Identifier, _ keys: VersionKeys, isNew: Bool) throws {
        self.vault = vault
        self.locator = locator
        self.keys = keys
        parts = UploadParts(
            locator, dataKey: keys.dataKey, vault: vault.configuration.directory)
        if isNew {
            hasher = ContentHasher(secret: keys.secret)
            kept.hasher = hasher
        } else {
            try look()
        }
    }

    /// The secret that opens the content's commitment.
    package var secret: LedgerCore.Digest { keys.secret }

    /// Takes the next bytes of the content.
    ///
    /// - Parameter isProvisional: whether a crash, or `revert`, may still take them back.
    package mutating func append(_ bytes: [UInt8], isProvisional: Bool) async throws {
        do {
            try await wake()
            hasher?.update(bytes[...])
            try await content?.append(bytes, to: vault)
            sizeBytes += bytes.count
            if !isProvisional { try await record() }
        } catch {
            await revert()
            throw error
        }
    }

    /// Makes the appended bytes durable and frees the buffers.
    ///
    /// - Parameter isFollowed: whether more content is certain to come.
    package mutating func keep(isFollowed: Bool = false) async throws {
        guard content != nil else { return }
        do {
            try await content?.storeFull(in: vault, isFollowed: isFollowed)
            try await record()
            let segment = content?.segment ?? 0
            let rest = try content?.rest() ?? []
            let before = kept.segment
            try await BlockingPool.run { [parts] in
                try parts.write(Self.rest(segment), rest)
                if before != segment { try parts.remove(Self.rest(before)) }
            }
            kept = Kept(sizeBytes: sizeBytes, segment: segment, hasher: hasher)
        } catch {
            await revert()
            throw error
        }
        content = nil
    }

    /// Discards the bytes that are not yet durable.
    package mutating func revert() async {
        guard var content else { return }
        self.content = nil
        await vault.undo(await content.settled(), slots: [])
        hasher = nil
        // On failure, the next call reports the error.
        try? look()
    }

    /// Ends the content and returns its commitment.
    package mutating func seal(sidecar: [UInt8]) async throws -> SealedVersion {
        guard sidecar.count <= Limits.sidecarBytes, !isWhole else {
            throw VaultError.refused(
                "only one sidecar of up to \(Limits.sidecarBytes) bytes is allowed")
        }
        do {
            try await wake()
            try await content?.end(sidecar: sidecar, in: vault)
            guard let commitment = hasher?.finish() else {
                throw VaultError.refused("the content was not read back")
            }
            return sealed(commitment)
        } catch {
            await revert()
            throw error
        }
    }

    /// Describes the complete upload, given the commitment that `seal` returned.
    package func sealed(_ commitment: Commitment) -> SealedVersion {
        SealedVersion(
            locator: locator, paddedSizeBytes: Padme.padded(sizeBytes), commitment: commitment)
    }

    /// Makes the content readable, or assigns a new transaction to a finished upload.
    ///
    /// - Parameter naming: the transaction that decides whether the version is kept. Earlier ones
    ///   must no longer be acceptable to any block.
    package mutating func finish(naming: PendingCommit) async throws {
        do {
            try await BlockingPool.run { [keystore = vault.keystore, locator] in
                // Replace all pending commits: after a crash the earlier ones are unknown.
                try keystore.rename(locator, from: keystore.namings(of: locator), to: naming)
            }
            try await record()
        } catch {
            await revert()
            throw error
        }
        content = nil
        isWhole = true
    }

    /// Ends a finished upload; its transaction now decides whether the version is kept.
    package func release() async throws {
        try await BlockingPool.run { [vault, locator] in try vault.forgetParts(locator) }
    }

    /// Abandons the upload; what was stored is garbage-collected.
    package mutating func abandon() async throws {
        await revert()
        try await BlockingPool.run { [vault, locator] in try vault.abandonUpload(locator) }
    }

    // MARK: Parts

    /// Durably stores named metadata for the upload's owner.
    package func write(_ name: String, _ part: [UInt8]) async throws {
        try await BlockingPool.run { [parts] in try parts.write(name, part) }
    }

    /// What was kept under a name; `nil` for nothing.
    package func read(_ name: String) async throws -> [UInt8]? {
        try await BlockingPool.run { [parts] in try parts.read(name) }
    }

    // MARK: Durable state

    /// The name of the part with the bytes after `segment` whole packs.
    private static func rest(_ segment: UInt32) -> String { "rest-\(segment)" }

    /// Reloads the durable size from the catalogue and parts.
    private mutating func look() throws {
        let locations = try vault.catalogue.begun(locator)
        isWhole = locations.last?.content.isFinal == true
        let segment = UInt32(clamping: locations.count)
        let packed = locations.last?.content.contentRange.upperBound ?? 0
        sizeBytes = packed + (isWhole ? 0 : parts.size(Self.rest(segment)) ?? 0)
        hasher = sizeBytes == kept.sizeBytes ? kept.hasher : nil
        kept = Kept(sizeBytes: sizeBytes, segment: segment, hasher: hasher)
    }

    /// Adds the stored packs to the catalogue.
    private mutating func record() async throws {
        try await content?.settle()
        guard let stored = content?.stored, !stored.isEmpty else { return }
        try await vault.record(stored)
        content?.forgetStored()
    }

    /// Resumes an idle upload: the saved remainder starts a new segment.
    private mutating func wake() async throws {
        guard content == nil else { return }
        guard !isWhole else { throw VaultError.refused("the content is already complete") }
        let locations = try vault.catalogue.begun(locator)
        let segment = UInt32(clamping: locations.count)
        let rest = try await read(Self.rest(segment)) ?? []
        if hasher == nil {
            var hasher = ContentHasher(secret: keys.secret)
            let located = Vault.Located(locator: locator, keys: keys, locations: locations)
            let packed = VersionStream(
                vault: vault, located: located, range: 0..<located.contentSize)
            for try await piece in packed { hasher.update(piece[...]) }
            hasher.update(rest[...])
            self.hasher = hasher
            // Save it now: rehashing a large file takes minutes, and the client may have left.
            kept.hasher = hasher
        }
        var content = GrowingContent(locator: locator, keys: keys, segment: segment)
        try await content.append(rest, to: vault)
        self.content = content
    }
}
