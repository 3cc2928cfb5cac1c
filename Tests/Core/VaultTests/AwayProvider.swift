import Synchronization

@testable import Vault

/// A provider on another disk, which can be away.
final class AwayProvider: StorageBackend {
    private let base: any StorageBackend
    private let away = Atomic(false)

    init(_ base: any StorageBackend) { self.base = base }

    var isAway: Bool {
        get { away.load(ordering: .relaxed) }
        set { away.store(newValue, ordering: .relaxed) }
    }

    private func ask() throws {
        if isAway { throw VaultError.away(place: "provider \(name)", reason: "it is away") }
    }

    var name: String { base.name }
    var jurisdiction: String? { base.jurisdiction }
    var place: String { base.place }

    func prepare() throws { try base.prepare() }

    func put(_ name: String, _ bytes: ArraySlice<UInt8>) async throws {
        try ask()
        try await base.put(name, bytes)
    }

    func get(_ name: String, _ range: Range<Int>?) async throws -> [UInt8]? {
        try ask()
        return try await base.get(name, range)
    }

    func head(_ name: String) async throws -> Int? {
        try ask()
        return try await base.head(name)
    }

    func list(after cursor: String?) async throws -> ProviderPage {
        try ask()
        return try await base.list(after: cursor)
    }

    func delete(_ name: String) async throws {
        try ask()
        try await base.delete(name)
    }

    func localFile(_ name: String) -> String? { base.localFile(name) }

    func isOn(disk: UInt64) -> Bool { false }
}
