import KeyValue
import LedgerCore
import Synchronization

/// The newest version of pages of the state tree. A page is read once, when its next version is
/// made, so the store's cache of what was read before does not help.
///
/// When it is full, only the places that it has are renewed. Upper pages change most often, so they
/// are among those.
final class TreePageCache: Sendable {
    private struct State {
        var pages: [UInt64: (version: UInt64, bytes: [UInt8])] = [:]
        var sizeBytes = 0
    }

    /// What a page takes beside its bytes.
    private static let overheadBytes = 96
    /// Down to this depth there are 1.1 million places. A deeper page is seldom read again.
    private static let depthMax: UInt8 = 5

    private let bytesMax: Int
    private let state = Mutex(State())

    /// The default holds nearly all the pages that a tree of ten million entries reads. Renewed
    /// pages may grow to twice `bytesMax`.
    init(bytesMax: Int = MemoryProfile.scaled(320 << 20)) { self.bytesMax = bytesMax }

    func page(_ name: [UInt8]) -> [UInt8]? {
        guard let (place, version) = Self.split(name),
            let known = state.withLock({ $0.pages[place] }), known.version == version
        else { return nil }
        return known.bytes
    }

    /// Notes a page that was stored, or deleted if `bytes` is `nil`.
    func note(_ name: [UInt8], _ bytes: [UInt8]?) {
        guard let (place, version) = Self.split(name) else { return }
        state.withLock { state in
            if let old = state.pages.removeValue(forKey: place) {
                state.sizeBytes -= old.bytes.count + Self.overheadBytes
            } else if state.sizeBytes >= bytesMax {
                return
            }
            guard let bytes, state.sizeBytes < 2 * bytesMax else { return }
            state.pages[place] = (version, bytes)
            state.sizeBytes += bytes.count + Self.overheadBytes
        }
    }

    func removeAll() { state.withLock { $0 = State() } }

    /// A page's place as a number; `nil` for roots, and for pages below `depthMax`.
    private static func split(_ name: [UInt8]) -> (place: UInt64, version: UInt64)? {
        guard let (place, version) = PageName.split(name), place.count <= 8,
            let depth = place.first, depth <= depthMax
        else { return nil }
        return (place.reduce(0) { $0 << 8 | UInt64($1) }, version)
    }
}
