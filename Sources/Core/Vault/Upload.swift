import Crypto
package import LedgerCore
import Synchronization
import Threads

/// A large version on its way in, in constant memory: a pack is cut whenever 8 MiB have come and
/// more follows.
///
/// Contract:
/// - Calls MUST come one after the other; overlapping ones throw `refused`.
/// - `seal` ends the content, `finish` follows it.
/// - Nothing is readable, and nothing is in the catalogue, before `finish` returns; a crash before
///   leaves orphan fragments.
/// - After any call threw, and after `finish` or `abandon`, only `abandon` has an effect. An upload
///   that is dropped without either leaves orphan fragments until the next open, and keeps its
///   locator reserved.
package final class Upload: Sendable {
    private enum Phase: Sendable {
        case idle(State)
        case busy
        case ended
    }

    private struct State: Sendable {
        var content: GrowingContent
        var hasher: ContentHasher
        var sizeBytes = 0
        var isSealed = false
    }

    private let vault: Vault
    private let locator: Identifier
    private let compartment: KeyScope
    private let keys: VersionKeys
    private let phase: Mutex<Phase>

    init(_ vault: Vault, locator: Identifier, compartment: KeyScope, secret: Digest) {
        self.vault = vault
        self.locator = locator
        self.compartment = compartment
        let keys = VersionKeys(secret: secret)
        self.keys = keys
        phase = Mutex(
            .idle(
                State(
                    content: GrowingContent(locator: locator, keys: keys),
                    hasher: ContentHasher(secret: secret))))
    }

    /// Takes the next bytes of the content.
    package func append(_ bytes: [UInt8]) async throws {
        try await step { state in
            guard !state.isSealed else {
                throw VaultError.refused("the content is already complete")
            }
            state.hasher.update(bytes[...])
            state.sizeBytes += bytes.count
            try await state.content.append(bytes, to: self.vault)
        }
    }

    /// Encrypts the remaining content and returns the commitment.
    package func seal(sidecar: [UInt8] = []) async throws -> SealedVersion {
        guard sidecar.count <= Limits.sidecarBytes else {
            throw VaultError.refused("the sidecar exceeds \(Limits.sidecarBytes) bytes")
        }
        var sealed: SealedVersion?
        try await step { state in
            guard !state.isSealed else {
                throw VaultError.refused("the content is already complete")
            }
            try await state.content.end(sidecar: sidecar, in: self.vault)
            state.isSealed = true
            sealed = state.hasher.finish().map {
                SealedVersion(
                    locator: self.locator, paddedSizeBytes: Padme.padded(state.sizeBytes),
                    commitment: $0)
            }
        }
        guard let sealed else { throw VaultError.refused("the upload has ended") }
        return sealed
    }

    /// Makes the sealed version durable. `naming`: the transaction that decides whether it stays;
    /// `nil` where it stays whatever happens.
    package func finish(naming: PendingCommit? = nil) async throws {
        let slot = try vault.keystore.seal(keys, of: locator, into: compartment, naming: naming)
        try await step(ending: slot) { state in
            guard state.isSealed else { throw VaultError.refused("the content is incomplete") }
            try await BlockingPool.run { [keystore = self.vault.keystore] in
                try keystore.put([slot])
            }
            try await self.vault.record(state.content.stored)
        }
    }

    /// Gives the upload up and removes what it stored. Does nothing after `finish`.
    package func abandon() async {
        guard var state = take(leaving: .ended) else { return }
        await vault.undo(await state.content.settled(), slots: [])
        vault.release([locator])
    }

    /// Takes the state out, if no other call holds it.
    private func take(leaving next: Phase) -> State? {
        phase.withLock { phase in
            guard case .idle(let state) = phase else { return nil }
            phase = next
            return state
        }
    }

    /// Runs a call with exclusive access to the state. A failure ends the upload and cleans up;
    /// with `slot`, success ends it too.
    private func step(
        ending slot: Keystore.NewSlot? = nil, _ body: (inout State) async throws -> Void
    ) async throws {
        guard var state = take(leaving: .busy) else {
            throw VaultError.refused("the upload has ended, or another call is under way")
        }
        do {
            try await body(&state)
            phase.withLock { $0 = slot == nil ? .idle(state) : .ended }
            if slot != nil { vault.release([locator]) }
        } catch {
            phase.withLock { $0 = .ended }
            await vault.undo(await state.content.settled(), slots: slot.map { [$0] } ?? [])
            vault.release([locator])
            throw error
        }
    }
}

extension Vault {
    /// Starts an upload. Throws `refused` where the locator is taken.
    package func beginUpload(
        locator: Identifier, compartment: KeyScope, secret: LedgerCore.Digest
    )
        throws -> Upload
    {
        try reserve([locator])
        return Upload(self, locator: locator, compartment: compartment, secret: secret)
    }
}

/// Computes a commitment incrementally with HMAC-SHA-256, like `Commitment.Hasher`, but copyable so
/// that it can be stored between calls.
struct ContentHasher: Sendable {
    private var hmac: HMAC<SHA256>

    init(secret: Digest) {
        hmac = HMAC(key: SymmetricKey(data: secret.bytes))
        hmac.update(data: Domain.commitment.prefix)
    }

    mutating func update(_ bytes: ArraySlice<UInt8>) { hmac.update(data: bytes) }

    func finish() -> Commitment? {
        hmac.finalize().withUnsafeBytes { Digest($0) }.map { Commitment(value: $0) }
    }
}
