import Crypto
import LedgerCore
import Synchronization

/// A version's keys, with those last derived from them for its content and its sidecar.
final class RunKeys: Sendable {
    private struct Derived {
        let salt: LedgerCore.Digest?
        let segment: UInt32
        let key: SymmetricKey
    }

    let version: VersionKeys
    private let derived = Mutex<(content: Derived?, sidecar: Derived?)>((nil, nil))

    init(_ version: VersionKeys) { self.version = version }

    /// The key of one encrypted content segment or sidecar, whose bytes begin with its salt.
    func key(of entry: PackEntry, _ sealed: ArraySlice<UInt8>) -> SymmetricKey {
        let bytes = sealed.prefix(Limits.saltBytes)
        let salt = LedgerCore.Digest(bytes)
        let isContent = entry.kind == .content
        if let known = derived.withLock({ isContent ? $0.content : $0.sidecar }),
            known.salt == salt, known.segment == entry.segment
        {
            return known.key
        }
        let key =
            isContent
            ? Seal.segmentKey(version.dataKey, salt: Array(bytes), entry.locator, entry.segment)
            : Seal.sidecarKey(version.dataKey, salt: Array(bytes), entry.locator)
        let new = Derived(salt: salt, segment: entry.segment, key: key)
        derived.withLock { if isContent { $0.content = new } else { $0.sidecar = new } }
        return key
    }
}
