import KeyValue
import LedgerCore
import Synchronization

/// A backend removed from the configuration without being verified empty. It may still hold
/// fragments of earlier versions.
package struct FormerProvider: Hashable, Sendable {
    package let name: String
    /// When its removal was noticed, in milliseconds since 1970.
    package let leftMs: UInt64
}

/// Current and former backends: 15 ‖ name → time of removal (8), or 0 while configured.
extension Keystore {
    private static let providerKind: UInt8 = 15

    private func providers() throws -> [String: UInt64] {
        var known: [String: UInt64] = [:]
        try vaultErrors {
            try store.scan(prefix: [Self.providerKind]) { key, value in
                known[String(decoding: key.dropFirst(), as: UTF8.self)] = UInt64(bigEndian: value)
                return .continue
            }
        }
        return known
    }

    /// Records the configured backends. One that returns is current again, and gets swept and
    /// scrubbed.
    ///
    /// - Parameter empty: backends known to be empty, whose removal need not be recorded.
    /// - Returns: whether a former backend has returned.
    func follow(_ names: Set<String>, empty: Set<String>, nowMs: UInt64) throws -> Bool {
        let before = try providers()
        var after = before.filter { $0.value > 0 }
        for (name, leftMs) in before where leftMs == 0 && !empty.contains(name) {
            after[name] = nowMs
        }
        for name in names { after[name] = 0 }
        guard after != before else { return false }
        var batch = WriteBatch()
        for name in before.keys where after[name] == nil {
            batch.delete([Self.providerKind] + Array(name.utf8))
        }
        for (name, leftMs) in after {
            var row: [UInt8] = []
            row.append(bigEndian: leftMs)
            batch.put([Self.providerKind] + Array(name.utf8), row)
        }
        try vaultErrors { try store.write(batch, durable: true) }
        return names.contains { before[$0] ?? 0 > 0 }
    }

    func formerProviders() throws -> [FormerProvider] {
        try providers().filter { $0.value > 0 }
            .map { FormerProvider(name: $0.key, leftMs: $0.value) }.sorted { $0.name < $1.name }
    }
}

extension Vault {
    /// Removed backends that may still hold fragments, sorted by name.
    package var formerProviders: [FormerProvider] {
        get throws { try keystore.formerProviders() }
    }

    /// Whether a backend is configured.
    package func uses(_ provider: String) -> Bool {
        fragments.providers.contains { $0.name == provider }
    }

    /// Records the configured backends and drops the pending deletions of all others.
    ///
    /// - Parameter scrubs: the scrubber's state from before the change.
    func followProviders(_ scrubs: ScrubState) throws {
        let names = Set(fragments.providers.map(\.name))
        try notePinningProviders()
        let isBack = try keystore.follow(
            names, empty: Set(scrubs.drained).subtracting(scrubs.unseen ?? []),
            nowMs: UInt64(max(0, Posix.nowNanoseconds())) / 1_000_000)
        try catalogue.locations.forgetReplaced(besides: names)
        if isBack { untidiness.withLock { $0 += 1 } }
    }
}
