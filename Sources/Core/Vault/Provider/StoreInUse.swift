import Dispatch
import LedgerCore
import Synchronization
import Threads

/// The fragment store of an open vault. Another takes its place where the providers change; who has
/// begun with one goes on with it.
final class StoreInUse: Sendable {
    private struct State {
        var store: FragmentStore
        /// Packs that were being spread when the store was replaced: perhaps by the one before.
        var older: Set<Identifier> = []
    }

    private let state: Mutex<State>

    init(_ store: FragmentStore) { state = Mutex(State(store: store)) }

    var now: FragmentStore { state.withLock { $0.store } }

    func replace(with store: FragmentStore, spreading: () -> Set<Identifier>) {
        state.withLock { $0.store = store }
        // Whoever is not among these places its fragments by the new store.
        let older = spreading()
        state.withLock { $0.older.formUnion(older) }
    }

    /// Whether packs are on their way that a former store may have placed.
    func hasOlder(among spreading: Set<Identifier>) -> Bool {
        state.withLock { state in
            state.older.formIntersection(spreading)
            return !state.older.isEmpty
        }
    }
}

extension Vault {
    /// Goes on with the providers, the policies and the pace of another configuration. Fragments
    /// stay where they are until a scrub moves them.
    ///
    /// Throws `refused`, and changes nothing, where it contradicts itself.
    package func take(_ configuration: VaultConfiguration) throws(VaultError) {
        let before = fragments
        // The scrubber forgets those that are gone.
        let scrubs = ScrubState.read(configuration.directory)
        let next = try FragmentStore(configuration, standings: before.standings)
        // One in use has drafts of fragments that are being written.
        Vault.prepare(
            next.providers.filter { provider in
                !before.providers.contains {
                    $0.name == provider.name && $0.place == provider.place
                }
            })
        next.standings.follow(next.providers)
        catalogue.locations.cold.names = next.tier?.providers ?? []
        inUse.replace(with: next) { Set(spreading.withLock { Array($0.keys) }) }
        // Where it cannot be noted, the next start does.
        try? followProviders(scrubs)
    }

    /// Makes providers ready, side by side. One that is away may be back at the next put, and one
    /// that hangs gets ready when it wakes up: nobody waits for either. Blocking.
    static func prepare(_ providers: [any StorageBackend]) {
        let ended = DispatchSemaphore(value: 0)
        for provider in providers {
            BlockingPool.start {
                try? provider.prepare()
                ended.signal()
            }
        }
        let end = DispatchTime.now() + .seconds(Limits.prepareSeconds)
        for _ in providers where ended.wait(timeout: end) == .timedOut { return }
    }

    /// Whether packs are on their way whose fragments may lie at providers of before.
    var hasOlderSpreads: Bool {
        inUse.hasOlder(among: Set(spreading.withLock { Array($0.keys) }))
    }
}
