import CConformances
import Synchronization

/// The types that declare a conformance to one of Cairn's protocols.
///
/// Swift scans all of the program's conformances at the first cast of each type to each protocol,
/// and a node that starts would try thousands of pairs. This rules out most of them beforehand.
struct Conformers {
    private static let known = Mutex<[ObjectIdentifier: Set<Int>]>([:])

    /// Empty if they cannot be listed.
    private let descriptors: Set<Int>

    /// - Parameter point: `any P` or `any P.Type`.
    init(to point: Any.Type) {
        descriptors = Self.known.withLock { known in
            if let found = known[ObjectIdentifier(point)] { return found }
            let metadata = unsafeBitCast(point, to: UnsafeRawPointer.self)
            let count = cairn_conforming_types(metadata, nil, 0)
            var found = [Int](repeating: 0, count: count)
            cairn_conforming_types(metadata, &found, count)
            known[ObjectIdentifier(point)] = Set(found)
            return Set(found)
        }
    }

    /// False only if a cast would fail.
    func mayInclude(_ type: Any.Type) -> Bool {
        let descriptor = cairn_type_descriptor(unsafeBitCast(type, to: UnsafeRawPointer.self))
        return descriptor == 0 || descriptors.isEmpty || descriptors.contains(descriptor)
    }
}
