package import LedgerCore
import Synchronization

/// Admits each request signature once, while it is fresh.
///
/// A signature is fresh if `created` is within the window around now. Nonces are remembered in
/// memory for that long, so signatures created before startup are refused. Future-dated ones could
/// be replayed after a restart, so they are saved through `keep` and reloaded.
package final class ReplayGuard: Sendable {
    /// The allowed skew in either direction; badly maintained workstations are off by minutes.
    package static let windowSeconds: Int64 = 300
    /// About 50 MB at 200 bytes a nonce, plus 13 KB per further signer. It sustains 436 signed
    /// requests a second.
    package static let capacityStandard = 262_144

    /// A signature's replay record, persisted if it is future-dated.
    package struct Remembered: Hashable, Sendable {
        /// Names who signed.
        package let signer: Digest
        package let nonce: Identifier
        /// Seconds since 1970.
        package let created: Int64

        package init(signer: Digest, nonce: Identifier, created: Int64) {
            self.signer = signer
            self.nonce = nonce
            self.created = created
        }
    }

    /// Makes a signature durable that was created after `nowSeconds`.
    package typealias Keeper =
        @Sendable (_ entry: Remembered, _ nowSeconds: Int64) throws -> Void

    private let state: Mutex<ReplayState>
    private let keep: Keeper?
    /// Nothing created before this second since 1970 is admitted.
    package let startSeconds: Int64

    /// - Parameters:
    ///   - startSeconds: since 1970; nothing created before it is admitted.
    ///   - capacity: nonces remembered, at least 4; one signer may take a quarter of them, and has
    ///     room for a few in any case.
    ///   - remembered: what `keep` was given before the start.
    package init(
        startSeconds: Int64, capacity: Int = ReplayGuard.capacityStandard,
        remembered: [Remembered] = [], keep: Keeper? = nil
    ) {
        var state = ReplayState(startSeconds: startSeconds, capacity: max(capacity, 4))
        for entry in remembered { state.remember(entry) }
        self.state = Mutex(state)
        self.keep = keep
        self.startSeconds = startSeconds
    }

    /// Admits a signature that ``RequestVerifier/check(_:publicKey:)`` has passed.
    ///
    /// - Parameter person: the key's owner; quotas are per person, not per key.
    /// - Throws: ``RequestSignatureError``: `stale`, `beforeStart`, `replayed` or `busy` (429 or
    ///   503: evicting a nonce to make room would admit a replay).
    package func admit(
        _ parsed: ParsedRequestSignature, of person: Identifier, nowSeconds: Int64
    ) throws(RequestSignatureError) {
        try admit(
            Remembered(
                signer: .sha256(person.bytes), nonce: parsed.nonce, created: parsed.created),
            nowSeconds: nowSeconds)
    }

    /// Admits any other single-use signed object by its id, such as a JWT's `jti`.
    ///
    /// - Parameters:
    ///   - signer: identifies the signer.
    ///   - created: seconds since 1970. For an object with only an expiry, pass a time within the
    ///     window.
    /// - Throws: ``RequestSignatureError``, as for request signatures.
    package func admit(
        signer: Digest, name: String, created: Int64, nowSeconds: Int64
    ) throws(RequestSignatureError) {
        let digest = Digest.sha256(Array(name.utf8))
        guard let nonce = Identifier(digest.bytes.prefix(Identifier.size)) else { throw .busy }
        try admit(
            Remembered(signer: signer, nonce: nonce, created: created), nowSeconds: nowSeconds)
    }

    private func admit(
        _ entry: Remembered, nowSeconds: Int64
    ) throws(RequestSignatureError) {
        let fault = state.withLock {
            $0.admit(
                signer: entry.signer, nonce: entry.nonce, created: entry.created,
                nowSeconds: nowSeconds)
        }
        if let fault { throw fault }
        guard let keep, entry.created > nowSeconds else { return }
        do { try keep(entry, nowSeconds) } catch { throw .busy }
    }

    /// Nonces remembered, for metrics.
    package var count: Int { state.withLock { $0.count } }
}

/// The value inside ``ReplayGuard``: no clock, no lock.
struct ReplayState: Sendable {
    private struct Entry: Hashable {
        let signer: Digest
        let nonce: Identifier
    }

    /// Each signer is guaranteed `capacity / littleParts` nonces: 64 by default.
    private static let littleParts = 4_096

    private var startSeconds: Int64
    let capacity: Int
    var count: Int { seen.count }
    private var seen = Set<Entry>()
    /// The entries by `created` second, for expiry; spans at most two windows.
    private var bySecond = [Int64: [Entry]]()
    private var countBySigner = [Digest: Int]()
    /// The latest time given; a clock that is set back must not bring old signatures to life.
    private var latestNow: Int64 = 0
    /// The newest `created` second among the expired entries.
    private var forgottenSeconds: Int64 = 0

    init(startSeconds: Int64, capacity: Int) {
        self.startSeconds = startSeconds
        self.capacity = capacity
    }

    /// `nil` if admitted.
    mutating func admit(
        signer: Digest, nonce: Identifier, created: Int64, nowSeconds: Int64
    ) -> RequestSignatureError? {
        let window = ReplayGuard.windowSeconds
        // The clock was corrected backwards by more than the window. Reset as after a restart, or
        // nobody could sign, even in an emergency, until it caught up.
        if nowSeconds < max(latestNow, startSeconds) - window {
            startSeconds = min(max(nowSeconds, forgottenSeconds) + 1, nowSeconds + window)
            latestNow = nowSeconds
        }
        if nowSeconds > latestNow {
            latestNow = nowSeconds
            forget(before: nowSeconds - window)
        }
        guard created >= latestNow - window, created <= nowSeconds + window else { return .stale }
        guard created >= startSeconds else { return .beforeStart }
        let entry = ReplayGuard.Remembered(signer: signer, nonce: nonce, created: created)
        // A repeated nonce counts as a replay even with another `created`, since random 16-byte
        // values do not collide.
        guard !seen.contains(Entry(signer: signer, nonce: nonce)) else { return .replayed }
        let own = countBySigner[signer, default: 0]
        // Always admit low-volume signers, even when full: it may be an emergency.
        let isLittle = own < capacity / ReplayState.littleParts
        guard isLittle || count < capacity && own < capacity / 4 else { return .busy }
        remember(entry)
        return nil
    }

    mutating func remember(_ entry: ReplayGuard.Remembered) {
        let key = Entry(signer: entry.signer, nonce: entry.nonce)
        guard seen.insert(key).inserted else { return }
        bySecond[entry.created, default: []].append(key)
        countBySigner[entry.signer, default: 0] += 1
    }

    private mutating func forget(before floor: Int64) {
        for second in bySecond.keys.filter({ $0 < floor }) {
            forgottenSeconds = max(forgottenSeconds, second)
            for entry in bySecond.removeValue(forKey: second) ?? [] {
                seen.remove(entry)
                let left = countBySigner[entry.signer, default: 0] - 1
                countBySigner[entry.signer] = left > 0 ? left : nil
            }
        }
    }
}
