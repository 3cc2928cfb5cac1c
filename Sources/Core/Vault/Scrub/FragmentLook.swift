import LedgerCore
import Threads

/// What lies where a fragment should be.
enum FragmentLook: Sendable {
    case good(ArraySlice<UInt8>)
    case missing
    case rotten
    /// Its provider could not be asked.
    case unseen

    var bytes: ArraySlice<UInt8>? {
        if case .good(let bytes) = self { bytes } else { nil }
    }
}

extension FragmentStore {
    /// Reads a fragment and checks it. Nobody is blamed yet for what is wrong.
    func look(_ record: PackRecord, _ index: Int) async -> FragmentLook {
        guard let provider = provider(record.fragments[index]) else { return .missing }
        let name = record.name(index)
        // One that failed a moment ago would cost each pack its patience.
        if standings.isAvoided(provider.name) { return .unseen }
        do {
            let bytes = try await patiently(provider, name, seconds: Limits.fetchSeconds) {
                try await provider.get(name)
            }
            guard let bytes else { return .missing }
            let isGood = Fragment.digest(of: bytes[...]) == record.fragments[index].digest
            return isGood ? .good(bytes[...]) : .rotten
        } catch { return FragmentStore.isMendable(error) ? .rotten : .unseen }
    }

    /// Asks a provider, and does not wait longer than that for it.
    func patiently<Value: Sendable>(
        _ provider: any StorageBackend, _ name: String, seconds: Int,
        _ call: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let answer = await Limited.run(seconds: seconds) { () -> Result<Value, any Error> in
            do { return .success(try await asked(provider, name, call)) } catch {
                return .failure(error)
            }
        }
        if let answer { return try answer.get() }
        try Task.checkCancellation()
        standings.note(.late, of: provider.name, fragment: name)
        throw VaultError.away(
            place: "storage backend \(provider.name)", reason: "the request timed out")
    }

    /// Whether a fragment may stay where the catalogue places it: at a provider that may have it,
    /// and has no other one of the pack.
    func mayStay(_ record: PackRecord, _ index: Int) -> Bool {
        let fragment = record.fragments[index]
        guard let provider = provider(fragment), isEligible(provider) else { return false }
        return !record.fragments[..<index].contains { $0.provider == fragment.provider }
    }

    /// Others than the catalogue says that have a fragment: disks were swapped, or copied back to
    /// the wrong place.
    func strays(_ name: String, besides right: String) async -> [any StorageBackend] {
        var found: [any StorageBackend] = []
        for provider in providers
        where provider.name != right && !standings.isAvoided(provider.name) {
            let size = try? await patiently(provider, name, seconds: Limits.fetchSeconds) {
                try await provider.head(name)
            }
            if size != nil { found.append(provider) }
        }
        return found
    }
}
