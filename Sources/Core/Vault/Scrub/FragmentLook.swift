import LedgerCore
import Threads

/// The result of reading and verifying a fragment.
enum FragmentLook: Sendable {
    case good(ArraySlice<UInt8>)
    case missing
    case rotten
    /// Its backend could not be asked.
    case unseen

    var bytes: ArraySlice<UInt8>? {
        if case .good(let bytes) = self { bytes } else { nil }
    }
}

extension FragmentStore {
    /// Reads and verifies a fragment, without counting it as missing or wrong for its backend.
    func look(_ record: PackRecord, _ index: Int) async -> FragmentLook {
        guard let provider = provider(record.fragments[index]) else { return .missing }
        let name = record.name(index)
        // Skip a recently failed backend, which would cost a timeout for every pack.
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

    /// Runs a backend call with a timeout.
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

    /// Whether a fragment may stay on its backend: that is eligible and holds no earlier fragment
    /// of the pack.
    func mayStay(_ record: PackRecord, _ index: Int) -> Bool {
        let fragment = record.fragments[index]
        guard let provider = provider(fragment), isEligible(provider) else { return false }
        return !record.fragments[..<index].contains { $0.provider == fragment.provider }
    }

    /// Other backends that hold a fragment, as after disks were swapped or restored wrongly.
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
