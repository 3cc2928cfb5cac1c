import CairnKit

/// A place in a backup's log.
struct LogPosition: Hashable, Comparable, Sendable {
    /// Each start of the node, and each failure of the log, begins a new series.
    let series: UInt64
    let number: UInt64

    static func < (a: Self, b: Self) -> Bool { (a.series, a.number) < (b.series, b.number) }
}

/// The name of an object of a continuous backup, which says all that is needed to order them.
struct BackupObject: Hashable, Sendable {
    enum Kind: UInt8 {
        /// The network's id and the node's keys, encrypted to the offline key.
        case keys = 1
        /// Changes. They count once a commit follows.
        case changes
        /// A commit of 0.7.0, whose `detail` is the ledger's height.
        case legacyCommit
        /// Part `detail` of the snapshot on which the log is replayed from `number` on.
        case snapshot
        /// Completes a snapshot of `detail` parts. It holds a ``SnapshotEnd``.
        case snapshotEnd
        /// Says that the node went on without this series.
        case abandoned
        /// Changes that end a round. `detail` is its time, in ms since 1970.
        case commit
        /// Begins a series. It continues the series `number`, if any, after its object `detail`.
        case series
        /// The keystore's group keys, whose digest begins with `detail`.
        case generation
        /// A ``Heartbeat``. It is overwritten during the hour `detail`.
        case heartbeat
        /// The names of the blobs that the snapshot at `number` no longer needs.
        case unusedBlobs

        var isCommit: Bool { self == .commit || self == .legacyCommit }
        var isLog: Bool { isCommit || self == .changes }
        /// Whether no restore could do without it, so that it is stored twice.
        var hasTwin: Bool { [.keys, .snapshotEnd, .series, .generation].contains(self) }
        /// Whether there are few of them, so that one listing finds them all.
        var isMark: Bool { hasTwin || self == .abandoned || self == .heartbeat }
    }

    var kind: Kind
    /// The start of the node's id.
    let node: [UInt8]
    let series: UInt64
    /// The position in that series' log.
    var number: UInt64 = 0
    var detail: UInt64 = 0
    var isTwin = false

    static let nodeBytes = 7
    private static let twinBit: UInt8 = 0x80

    var name: String {
        let first = kind.rawValue | (isTwin ? Self.twinBit : 0)
        return Hex.encode([first] + node + [series, number, detail].flatMap(\.networkOrder))
    }

    var position: LogPosition { LogPosition(series: series, number: number) }

    /// Itself, and its twin if it has one.
    var copies: [BackupObject] {
        (kind.hasTwin ? [false, true] : [false]).map { isTwin in
            var copy = self
            copy.isTwin = isTwin
            return copy
        }
    }

    func with(_ kind: Kind, number: UInt64? = nil, detail: UInt64 = 0) -> BackupObject {
        BackupObject(
            kind: kind, node: node, series: series, number: number ?? self.number, detail: detail)
    }

    func precedes(_ other: BackupObject) -> Bool {
        (series, number, detail) < (other.series, other.number, other.detail)
    }
}

extension BackupObject {
    init?(_ name: String) {
        guard let bytes = Digest(hex: name)?.bytes,
            let kind = Kind(rawValue: bytes[0] & ~Self.twinBit)
        else { return nil }
        let numbers = [8, 16, 24].map { UInt64(networkOrder: bytes[$0..<$0 + 8]) }
        self.init(
            kind: kind, node: Array(bytes[1..<8]), series: numbers[0], number: numbers[1],
            detail: numbers[2], isTwin: bytes[0] & Self.twinBit != 0)
    }
}

/// A target's marks. 0.7.0 kept its logs and snapshots among them.
struct BackupListing: Sendable {
    /// In order, one for each pair of twins.
    let all: [BackupObject]
    /// The series that 0.7.0 wrote.
    let legacySeries: Set<UInt64>

    init(_ objects: [BackupObject]) {
        all = Set(objects.map { $0.copies[0] }).sorted { $0.precedes($1) }
        legacySeries = Set(objects.filter { !$0.kind.isMark }.map(\.series))
    }

    var newestSeries: UInt64? { all.last?.series }

    /// In order.
    func all(_ kind: BackupObject.Kind) -> [BackupObject] { all.filter { $0.kind == kind } }

    /// Whether the node went on without this backup.
    var isAbandoned: Bool { all(.abandoned).contains { $0.series == newestSeries } }

    /// The object after which a series goes on; `nil` if it began afresh.
    func origin(of series: UInt64) -> LogPosition? {
        all(.series).first { $0.series == series && (1..<series).contains($0.number) }
            .map { LogPosition(series: $0.number, number: $0.detail) }
    }
}

/// What completes a snapshot.
struct SnapshotEnd: Sendable {
    /// The snapshot is consistent once the log is replayed up to, but not including, this number.
    let reached: UInt64
    /// When that was; 0 for a snapshot of 0.7.0.
    let timeMs: UInt64

    var bytes: [UInt8] { reached.networkOrder + timeMs.networkOrder }
}

extension SnapshotEnd {
    init(_ bytes: [UInt8]) {
        self.init(
            reached: UInt64(networkOrder: bytes.prefix(8)),
            timeMs: UInt64(networkOrder: bytes.dropFirst(8)))
    }
}

/// The sign of life of a target's owner.
struct Heartbeat: Codable, Sendable {
    static let interval = Duration.seconds(10)
    /// After this long without one, the owner counts as gone.
    static let silence = Duration.seconds(25)

    let timeMs: UInt64
    /// Tells a data directory from its copies.
    let place: String
    /// The log has the objects before this number.
    let reached: UInt64
    let keepDays: Int
    let isStopped: Bool
}

extension UInt64 {
    var networkOrder: [UInt8] { withUnsafeBytes(of: bigEndian) { [UInt8]($0) } }

    init(networkOrder bytes: some Sequence<UInt8>) {
        self = bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }
}
