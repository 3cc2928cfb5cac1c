import Synchronization

/// Serialises the writes to each resource, so that each is planned on the previous one's result.
/// Otherwise all but one of several concurrent writes would be refused.
///
/// The contracts do not rely on it: a write that bypasses it is refused or replanned. The gateway's
/// request limit bounds the number of waiters.
package final class KeyedMutex: Sendable {
    /// By resource; present while a write has its turn.
    private let waiting = Mutex<[String: [CheckedContinuation<Void, Never>]]>([:])

    /// The turn of one write, on all resources that it changes.
    package struct Turn: Sendable {
        fileprivate let turns: KeyedMutex
        fileprivate let resources: [String]

        /// Releases the locks. Call it once.
        package func end() {
            for resource in resources { turns.pass(resource) }
        }
    }

    /// Locks all of `resources` (`Type/id`), in sorted order to avoid deadlock.
    package func take(_ resources: some Sequence<String>) async -> Turn {
        let sorted = Set(resources).sorted()
        for resource in sorted { await wait(resource) }
        return Turn(turns: self, resources: sorted)
    }

    private func wait(_ resource: String) async {
        await withCheckedContinuation { continuation in
            let isFree = waiting.withLock { waiting in
                guard waiting[resource] != nil else {
                    waiting[resource] = []
                    return true
                }
                waiting[resource]?.append(continuation)
                return false
            }
            if isFree { continuation.resume() }
        }
    }

    private func pass(_ resource: String) {
        let next = waiting.withLock { waiting -> CheckedContinuation<Void, Never>? in
            guard var queue = waiting[resource], !queue.isEmpty else {
                waiting[resource] = nil
                return nil
            }
            let next = queue.removeFirst()
            waiting[resource] = queue
            return next
        }
        next?.resume()
    }

    package init() {
    }

}
