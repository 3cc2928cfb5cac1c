import CairnKit

/// What was opened in emergencies, on a disk of this node before anybody sees it: the ledger may
/// not answer just then.
///
/// Contract:
/// - `write` returns once an event is durable in one of the places, and throws only where none of
///   them takes it.
/// - A place that does not open is left as it is, and the others do its work.
/// - Each place has a reserve, which is given up before an event is refused for lack of space.
/// - Events are numbered from 1 on without gaps, and sealed under the storage root key: they say
///   who was wanted. So they stay only as long as they are needed.
final class EmergencyJournal: Sendable {
    private let places: [Place]
    /// Which place did not open, and why; `nil` where all did.
    let problem: String?
    /// The storage root keys, the newest first.
    private let roots: @Sendable () -> [SymmetricKey]
    private let last: Mutex<UInt64>
    /// Events that were there when it was opened.
    let found: [BrokenGlass]

    /// Where a write waits for the disk.
    private static let thread = SerialThread("cairn.emergency")

    /// - Parameters:
    ///   - folders: with the disks on which they lie; they are tried in this order.
    ///   - known: the highest number that the ledger has.
    /// - Throws: `NodeError.damaged` where none of the places opens.
    init(
        folders: [(path: String, disk: any Disk)], network: Digest, known: UInt64,
        roots: @escaping @Sendable () -> [SymmetricKey]
    ) throws {
        self.roots = roots
        var places: [Place] = []
        var found: [BrokenGlass] = []
        var problem: NodeError?
        for folder in folders {
            let place = Place(folder: folder.path, network: network, disk: folder.disk)
            do {
                try place.forEach { found.append(try EmergencyJournal.open($0, roots())) }
                places.append(place)
            } catch {
                problem = NodeError(
                    .damaged,
                    "cannot open the break-glass journal in \(place.folder): \(error)",
                    hint: "rename the directory, keep it for the reviewers, and restart the node")
            }
        }
        if places.isEmpty, let problem { throw problem }
        self.places = places
        self.problem = problem?.message
        // A crash in `forget` may leave an event twice.
        var seen = Set<Digest>()
        self.found = found.filter { seen.insert($0.id).inserted }
            .sorted { $0.event.number < $1.event.number }
        last = Mutex(max(self.found.last?.event.number ?? 0, known))
    }

    /// Makes the event with the next number, and writes it.
    ///
    /// - Throws: `NodeError.storageFull` where no place takes it.
    func write(
        _ make: @escaping @Sendable (_ number: UInt64) throws -> BrokenGlass
    ) async throws -> BrokenGlass {
        try await withTaskExecutorPreference(EmergencyJournal.thread) {
            try last.withLock { last in
                let glass = try make(last + 1)
                let payload = try seal(glass)
                guard places.contains(where: { $0.takes(payload) }) else {
                    throw NodeError(
                        .storageFull,
                        "cannot write to any break-glass journal, so access is refused",
                        hint: "free space on the node's disk, or use another member's node")
                }
                last += 1
                return glass
            }
        }
    }

    /// Removes events for good. A failure loses none of the others.
    func forget(where isSpent: (BrokenGlass) throws -> Bool) throws {
        for place in places {
            try place.remove { try isSpent(EmergencyJournal.open($0, roots())) }
        }
    }

    private static func key(_ root: SymmetricKey) -> SymmetricKey {
        HKDF<SHA256>.deriveKey(
            inputKeyMaterial: root, info: Domain.emergency.prefix, outputByteCount: 32)
    }

    private func seal(_ glass: BrokenGlass) throws -> [UInt8] {
        guard let root = roots().first,
            let sealed = try AES.GCM.seal(glass.bytes, using: EmergencyJournal.key(root)).combined
        else { throw NodeError(.damaged, "this node has no storage key") }
        return [UInt8](sealed)
    }

    private static func open(_ payload: [UInt8], _ roots: [SymmetricKey]) throws -> BrokenGlass {
        let box = try AES.GCM.SealedBox(combined: payload)
        for root in roots {
            if let bytes = try? AES.GCM.open(box, using: key(root)) {
                return try BrokenGlass(bytes: [UInt8](bytes))
            }
        }
        throw NodeError(.damaged, "a journal event is encrypted under a key that this node lacks")
    }
}

/// One folder with a log of events.
private final class Place: Sendable {
    let folder: String
    private let network: Digest
    private let disk: any Disk
    /// None after a failure: it is opened anew then.
    private let log = Mutex<ChainLog?>(nil)

    private var reserve: String { folder + "/reserve" }
    /// Some thousand events.
    private static let reserveBytes = 1 << 20

    init(folder: String, network: Digest, disk: any Disk) {
        self.folder = folder
        self.network = network
        self.disk = disk
    }

    private func open(segmentBytes: UInt64 = ChainLimits.segmentBytes) throws -> ChainLog {
        try ChainLog.open(
            directory: folder + "/log", network: network, channel: "emergency", disk: disk,
            segmentBytes: segmentBytes)
    }

    /// Writes the other events to a new segment, and then removes the older ones, oldest first.
    func remove(where isSpent: ([UInt8]) throws -> Bool) throws {
        try log.withLock { log in
            let old = try log ?? open()
            guard let first = old.first, let last = old.last else { return }
            var all: [[UInt8]] = []
            try old.forEach(from: first) { all.append($0.payload) }
            let kept = try all.filter { try !isSpent($0) }
            guard kept.count < all.count else { return }
            log = nil
            if let next = kept.first {
                try add(next, to: open(segmentBytes: 1))
                let fresh = try open()
                for payload in kept.dropFirst() { try add(payload, to: fresh) }
            }
            for name in try disk.list(folder + "/log")
            where SegmentCheck.firstHeight(fileName: name) ?? .max <= last {
                try disk.remove("\(folder)/log/\(name)")
                try disk.syncDirectory(folder + "/log")
            }
        }
    }

    func forEach(_ visit: ([UInt8]) throws -> Void) throws {
        let log = try open()
        if let first = log.first { try log.forEach(from: first) { try visit($0.payload) } }
        self.log.withLock { $0 = log }
        fill()
    }

    /// Whether the event is durable here now.
    func takes(_ payload: [UInt8]) -> Bool {
        let isTaken = log.withLock { log in
            let known = log
            log = nil
            do {
                let open = try known ?? self.open()
                do { try add(payload, to: open) } catch ChainLogError.full {
                    try disk.remove(reserve)
                    try add(payload, to: open)
                }
                log = open
            } catch { FailureLog.note("writing to a break-glass journal", error) }
            return log != nil
        }
        fill()
        return isTaken
    }

    private func add(_ payload: [UInt8], to log: ChainLog) throws {
        try log.append(height: log.last.map { $0 + 1 } ?? 1, payload: payload)
        try log.sync()
    }

    /// Puts the reserve back, as soon as there is space for it. A crash may have left a part of it.
    private func fill() {
        let known = try? disk.open(reserve, .readWrite)
        guard (try? known?.size()) != UInt64(Place.reserveBytes) else { return }
        do {
            let file = try known ?? disk.open(reserve, .create)
            try [UInt8](repeating: 0xff, count: Place.reserveBytes).withUnsafeBytes {
                try file.write(at: 0, $0)
            }
            try file.sync()
        } catch {
            FailureLog.note("reserving space for a break-glass journal", error)
            try? disk.remove(reserve)
        }
    }
}
