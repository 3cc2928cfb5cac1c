import FoundationEssentials
import LedgerCore
import Synchronization

@testable import Vault

extension Fixture {
    /// Does something once, between two calls to providers.
    final class Trap: Sendable {
        private struct State: Sendable {
            var left = Int.max
            var action: (@Sendable () throws -> Void)?
            var hasSprung = false
        }
        private let state = Mutex(State())

        var hasSprung: Bool { state.withLock { $0.hasSprung } }

        /// Springs with the call after so many others.
        func set(after calls: Int, _ action: @escaping @Sendable () throws -> Void) {
            state.withLock { $0 = State(left: calls, action: action) }
        }

        fileprivate func pass() throws {
            let action = state.withLock { state -> (@Sendable () throws -> Void)? in
                guard state.action != nil else { return nil }
                state.left -= 1
                guard state.left < 0 else { return nil }
                state.hasSprung = true
                return state.action.take()
            }
            try action?()
        }
    }

    /// All files as a process that is killed now leaves them, in another folder. What vanishes
    /// while it is copied is left out.
    func image(to other: Fixture) {
        let files = (try? files("")) ?? []
        for file in files {
            guard let bytes = try? Posix.read("\(directory)/\(file)", sizeMax: 1 << 30) else {
                continue
            }
            let folder = file.split(separator: "/").dropLast().joined(separator: "/")
            try? Posix.makeDirectories("\(other.directory)/\(folder)")
            try? other.write(file, bytes)
        }
    }
}

/// A provider as it is, and a trap before each of its calls that change something.
struct WatchedProvider: StorageBackend {
    let base: any StorageBackend
    let trap: Fixture.Trap

    var name: String { base.name }
    var jurisdiction: String? { base.jurisdiction }
    var place: String { base.place }

    func prepare() throws { try base.prepare() }

    func put(_ name: String, _ bytes: ArraySlice<UInt8>) async throws {
        try trap.pass()
        try await base.put(name, bytes)
    }

    func get(_ name: String, _ range: Range<Int>?) async throws -> [UInt8]? {
        try await base.get(name, range)
    }

    func head(_ name: String) async throws -> Int? { try await base.head(name) }

    func list(after cursor: String?) async throws -> ProviderPage {
        try await base.list(after: cursor)
    }

    func delete(_ name: String) async throws {
        try trap.pass()
        try await base.delete(name)
    }

    func localFile(_ name: String) -> String? { base.localFile(name) }
}

extension Vault {
    /// The packs in which versions lie, in their order.
    func packs(of versions: [VersionToSeal]) throws -> [Identifier] {
        var packs: [Identifier] = []
        for version in versions {
            for pack in try catalogue.packs(holding: version.locator) where !packs.contains(pack) {
                packs.append(pack)
            }
        }
        return packs
    }
}
