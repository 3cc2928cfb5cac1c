package import CairnKit
import FoundationEssentials
package import ReleasesContract

extension LedgerState {
    /// A file that somebody asked for, by the id of that transaction.
    package func release(_ id: Digest) throws -> WireReleaseState? {
        try overlay.value(.release(id), as: WireReleaseState.self)
    }

    /// All that was ever asked for in the network, the newest first.
    package func releases() throws -> [(id: Digest, entry: WireReleaseState)] {
        var found = [(id: Digest, entry: WireReleaseState)]()
        try entries(prefix: StateKey.releasePrefix) { key, _ in
            guard let id = Digest(key.dropFirst()), let entry = try release(id) else { return }
            found.append((id, entry))
        }
        return found.sorted { ($0.entry.sinceMs, $0.id) > ($1.entry.sinceMs, $1.id) }
    }
}

extension WireReleaseState {
    /// When it was decided, or given; until then, when it is too late.
    var toldMs: UInt64 {
        let atMs = max(givenMs, decidedMs)
        return atMs == 0 ? asked.untilMs : atMs
    }
}
