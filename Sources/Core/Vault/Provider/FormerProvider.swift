import KeyValue
import LedgerCore
import Synchronization

/// A provider that was taken out of the configuration and not seen empty. Fragments may lie there
/// of versions that were written before.
package struct FormerProvider: Hashable, Sendable {
    package let name: String
    /// When it was missed, milliseconds since 1970.
    package let leftMs: UInt64
}

/// Which providers there are and were: 15 ‖ name → when it left (8), 0 while it is configured.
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

    /// Takes note of the providers that are configured now. One that is back counts as one: a sweep
    /// and a scrub look through it.
    ///
    /// - Parameter empty: those that have nothing left, if they are gone.
    /// - Returns: whether one is back.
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
    /// Providers that were left with fragments on them, by name.
    package var formerProviders: [FormerProvider] {
        get throws { try keystore.formerProviders() }
    }

    /// Whether a provider is configured.
    package func uses(_ provider: String) -> Bool {
        fragments.providers.contains { $0.name == provider }
    }

    /// Takes note of which providers there are. What others have that waits to be removed is
    /// forgotten: nobody will ask for it.
    ///
    /// - Parameter scrubs: how far the scrubber was while the former ones were configured.
    func followProviders(_ scrubs: ScrubState) throws {
        let names = Set(fragments.providers.map(\.name))
        let isBack = try keystore.follow(
            names, empty: Set(scrubs.drained).subtracting(scrubs.unseen ?? []),
            nowMs: UInt64(max(0, Posix.nowNanoseconds())) / 1_000_000)
        try catalogue.locations.forgetReplaced(besides: names)
        if isBack { untidiness.withLock { $0 += 1 } }
    }
}
