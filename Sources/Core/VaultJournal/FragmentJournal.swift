import Glibc
package import LedgerCore
import Synchronization

/// The small fragments of one directory backend, appended to the segments in a folder.
///
/// Contract:
/// - Each fragment MUST be appended at most once.
/// - Any process MAY read. Only the holder of a segment's file lock changes or deletes it, and only
///   its creator appends, so nothing is ever written behind a torn tail.
/// - A damaged fragment is an absent one.
/// - All methods MAY be called at once. All but `place(of:)` block.
package final class FragmentJournal: Sendable {
    /// Where an entry lies.
    package struct Place: Sendable {
        package let path: String
        fileprivate let entry: Range<Int>

        /// The fragment's bytes in the file.
        package var range: Range<Int> { entry.dropFirst(JournalEntry.headBytes) }
    }

    private struct Segment {
        var names: Set<Digest> = []
        /// How much of the file was written or scanned.
        var sizeBytes = 0
        /// Set while this journal holds the lock.
        var locked: SegmentFile?
    }

    private struct State {
        /// By path.
        var segments: [String: Segment] = [:]
        /// The path of the segment that takes appends.
        var open: String?
    }

    /// A segment of this size is closed, so that it can be deleted once its packs are merged.
    static let segmentBytes = 1 << 20
    /// These bound open files, memory and the duration of a checkpoint while merges fall behind.
    static let segmentsMax = 16
    static let fragmentsMax = 4_096

    private let folder: String
    private let list: @Sendable (String) throws -> [String]
    /// Held during I/O.
    private let state = Mutex(State())
    /// Changed under `state`, and never held during I/O.
    private let places = Mutex<[Digest: Place]>([:])

    /// - Parameter list: gives the names in a folder; none if it does not exist.
    package init(folder: String, list: @escaping @Sendable (String) throws -> [String]) {
        self.folder = folder
        self.list = list
    }

    /// Appends a fragment durably. Returns `false` if the journal has no room.
    package func append(_ fragment: ArraySlice<UInt8>, named name: Digest) throws -> Bool {
        let entry = JournalEntry.encode(fragment, named: name)
        let file = try state.withLock { state -> SegmentFile? in
            guard entry.count <= Self.segmentBytes,
                places.withLock({ $0.count }) < Self.fragmentsMax,
                let (file, start) = try openSegment(&state)
            else { return nil }
            let range = start..<start + entry.count
            // Noted first, so that `remove` also overwrites what a failed write left.
            state.segments[file.path]?.sizeBytes = range.upperBound
            state.segments[file.path]?.names.insert(name)
            places.withLock { $0[name] = Place(path: file.path, entry: range) }
            do { try file.write(entry, at: start) } catch {
                state.open = nil
                throw error
            }
            return file
        }
        try file?.sync()
        return file != nil
    }

    private func openSegment(_ state: inout State) throws -> (SegmentFile, end: Int)? {
        if let path = state.open, let segment = state.segments[path], let file = segment.locked {
            if segment.sizeBytes < Self.segmentBytes, !file.hasFailed {
                return (file, segment.sizeBytes)
            }
            state.open = nil
            if segment.names.isEmpty { try delete(path, &state) }
        }
        guard state.segments.count < Self.segmentsMax else { return nil }
        var generator = SystemRandomNumberGenerator()
        let file = try SegmentFile.create("\(Identifier(using: &generator))", in: folder)
        state.segments[file.path] = Segment(locked: file)
        state.open = file.path
        return (file, 0)
    }

    /// Where a fragment was last seen, without asking the disk.
    package func place(of name: Digest) -> Place? { places.withLock { $0[name] } }

    /// All fragments. Another process may have removed some since their segment was scanned.
    package func fragments() throws -> [Digest: Place] {
        try state.withLock { try refresh(&$0) }
        return places.withLock { $0 }
    }

    /// A fragment; `nil` unless it is here and intact.
    package func read(_ name: Digest) throws -> [UInt8]? {
        if place(of: name) == nil { try state.withLock { try refresh(&$0) } }
        return try readKnown(name)
    }

    private func readKnown(_ name: Digest) throws -> [UInt8]? {
        guard let place = place(of: name),
            let bytes = try SegmentFile(place.path, O_RDONLY)?.read(place.entry),
            let entry = JournalEntry.decode(bytes[...]), entry.name == name
        else { return nil }
        return Array(entry.fragment)
    }

    /// Overwrites a fragment with zeros, or deletes a closed segment that holds no other. Like
    /// unlinking a file, this is not synced. Throws if another journal has locked the segment.
    package func remove(_ name: Digest) throws {
        try state.withLock { state in
            if place(of: name) == nil { try refresh(&state) }
            guard let path = place(of: name)?.path else { return }
            try lock(path, &state)
            guard let entry = place(of: name)?.entry else { return }
            if state.open != path, state.segments[path]?.names.count == 1 {
                return try delete(path, &state)
            }
            // By path: the folder may have been replaced with a copy.
            guard let file = try SegmentFile(path, O_WRONLY) else { return forget(path, &state) }
            // A write to a full disk may have ended early.
            let count = entry.clamped(to: 0..<(try file.size())).count
            try file.write([UInt8](repeating: 0, count: count), at: entry.lowerBound)
            state.segments[path]?.names.remove(name)
            places.withLock { $0[name] = nil }
        }
    }

    /// Hands every fragment to `keep`, which MUST make it durable, and deletes the segments. After
    /// an error, the remaining segments stay readable and are unlocked.
    package func checkpoint(_ keep: (Digest, [UInt8]) throws -> Void) throws {
        defer {
            state.withLock { state in
                for path in state.segments.keys where path != state.open {
                    state.segments[path]?.locked = nil
                }
            }
        }
        let paths = try state.withLock { state in
            state.open = nil
            try refresh(&state)
            return Array(state.segments.keys)
        }
        for path in paths {
            let names = try state.withLock { state in
                try lock(path, &state)
                return state.segments[path]?.names ?? []
            }
            for name in names {
                // Under the mutex, or a fragment that is being removed could come back.
                try state.withLock { _ in
                    if let fragment = try readKnown(name) { try keep(name, fragment) }
                }
            }
            try state.withLock { try delete(path, &$0) }
            try SegmentFile.sync(folder: folder)
        }
    }

    /// Catches up with segments that were written or deleted by others.
    private func refresh(_ state: inout State) throws {
        let paths = try list(folder).filter { Identifier(hex: $0) != nil }.map { "\(folder)/\($0)" }
        for path in state.segments.keys where !paths.contains(path) { forget(path, &state) }
        for path in paths where state.segments[path]?.locked == nil {
            guard let file = try SegmentFile(path, O_RDONLY) else { continue }
            if try file.size() != state.segments[path]?.sizeBytes { try scan(file, &state) }
        }
    }

    private func lock(_ path: String, _ state: inout State) throws {
        guard state.segments[path]?.locked == nil else { return }
        guard let file = try SegmentFile(path, O_RDWR) else { return forget(path, &state) }
        try file.lock()
        try scan(file, &state)
        state.segments[path]?.locked = file
    }

    private func scan(_ file: SegmentFile, _ state: inout State) throws {
        let size = try file.size()
        let found = JournalEntry.scan(try file.read(0..<min(size, 2 * Self.segmentBytes)))
        let before = state.segments.updateValue(
            Segment(names: Set(found.keys), sizeBytes: size), forKey: file.path)
        places.withLock { places in
            for name in before?.names ?? [] { places[name] = nil }
            for (name, entry) in found { places[name] = Place(path: file.path, entry: entry) }
        }
    }

    private func delete(_ path: String, _ state: inout State) throws {
        guard unlink(path) == 0 || errno == ENOENT else { throw JournalError("unlink", path) }
        forget(path, &state)
    }

    private func forget(_ path: String, _ state: inout State) {
        if state.open == path { state.open = nil }
        let names = state.segments.removeValue(forKey: path)?.names ?? []
        places.withLock { places in
            for name in names { places[name] = nil }
        }
    }
}
