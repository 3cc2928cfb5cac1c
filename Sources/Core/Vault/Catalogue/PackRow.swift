import LedgerCore
import Synchronization

/// A row of the lookup store for a pack: where the catalogue keeps its record (file (8), offset
/// (8)), its weight (4), the day since 1970 on which it was written or read last (4), and 1 where
/// it is cold. Version 0.3.0 wrote only the place.
struct PackRow: Sendable {
    /// The fields after the record's position.
    struct State: Hashable, Sendable {
        var weight: Int
        var usedDay: Int
        var isCold: Bool
    }

    static let placeBytes = 16

    let file: UInt64
    let offset: Int
    /// `nil` if an older release wrote the row.
    var state: State?

    init(_ position: CataloguePosition, _ state: State) {
        file = position.file
        offset = position.offset
        self.state = state
    }

    init?(_ bytes: some Collection<UInt8>) {
        let bytes = Array(bytes)
        guard bytes.count == Self.placeBytes || bytes.count == Self.placeBytes + 9 else {
            return nil
        }
        file = UInt64(bigEndian: bytes[..<8])
        offset = Int(truncatingIfNeeded: UInt64(bigEndian: bytes[8..<16]))
        if bytes.count > Self.placeBytes {
            state = State(
                weight: Int(UInt32(bigEndian: bytes[16..<20])),
                usedDay: Int(UInt32(bigEndian: bytes[20..<24])), isCold: bytes[24] == 1)
        }
    }

    var encoded: [UInt8] {
        var bytes = Self.place(file: file, offset: offset)
        if let state {
            bytes.append(bigEndian: UInt32(clamping: state.weight))
            bytes.append(bigEndian: UInt32(clamping: state.usedDay))
            bytes.append(state.isCold ? 1 : 0)
        }
        return bytes
    }

    /// Encodes the row's prefix: the record's position.
    static func place(file: UInt64, offset: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: file)
        bytes.append(bigEndian: UInt64(offset))
        return bytes
    }
}

/// The names of cold backends, which may change.
final class ColdProviders: Sendable {
    private let current: Mutex<Set<String>>

    init(_ names: Set<String>) { current = Mutex(names) }

    var names: Set<String> {
        get { current.withLock { $0 } }
        set { current.withLock { $0 = newValue } }
    }
}

extension PackRecord {
    /// The pack's size in bytes, counting at least `Limits.versionWeight` per version.
    var weight: Int {
        max(size, entries.count { $0.kind == .content } * Limits.versionWeight)
    }
}
