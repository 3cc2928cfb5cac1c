import CairnKit

/// The name of an object of a continuous backup, which says all that is needed to order them.
struct BackupObject: Hashable, Sendable {
    enum Kind: UInt8 {
        /// The network's id and the node's keys, encrypted to the offline key.
        case keys = 1
        /// Changes. They count once a `commit` follows, whose `detail` is the ledger's height.
        case changes, commit
        /// Part `detail` of the snapshot on which the log is replayed from `number` on.
        case snapshot
        /// Completes a snapshot of `detail` parts. It holds the number that the log had reached.
        case snapshotEnd
        /// Says that the node went on without this series.
        case abandoned
    }

    var kind: Kind
    /// The start of the node's id.
    let node: [UInt8]
    /// Each start of the node, and each failure of the log, begins a new series.
    let series: UInt64
    /// The position in that series' log.
    var number: UInt64 = 0
    var detail: UInt64 = 0

    static let nodeBytes = 7

    var name: String {
        Hex.encode([kind.rawValue] + node + [series, number, detail].flatMap(\.networkOrder))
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
        guard let bytes = Digest(hex: name)?.bytes, let kind = Kind(rawValue: bytes[0]) else {
            return nil
        }
        let numbers = [8, 16, 24].map { UInt64(networkOrder: bytes[$0..<$0 + 8]) }
        self.init(
            kind: kind, node: Array(bytes[1..<8]), series: numbers[0], number: numbers[1],
            detail: numbers[2])
    }
}

/// The objects at a target, and which of them a restore uses.
struct BackupListing {
    /// In order.
    let all: [BackupObject]
    /// The end of the newest complete snapshot.
    let base: BackupObject?

    init(_ objects: [BackupObject]) {
        all = objects.sorted { $0.precedes($1) }
        base = all.last { $0.kind == .snapshotEnd }
    }

    func newest(_ kind: BackupObject.Kind) -> BackupObject? {
        all.last { $0.kind == kind && $0.series == base?.series }
    }

    /// Those that a restore does not need.
    var unused: [BackupObject] {
        let keys = newest(.keys)
        return all.filter { object in
            guard let base, object.series == base.series else { return true }
            return switch object.kind {
            case .abandoned: false
            case .keys: object != keys
            case .changes, .commit: object.number < base.number
            case .snapshot, .snapshotEnd: object.number != base.number
            }
        }
    }
}

/// One change within an object. Replaying it again does no harm.
struct BackupEntry {
    enum Kind: UInt8 {
        /// Cuts the file `key` off at `offset` and appends `value`, or the blob that it names.
        case write = 1
        case writeBlob, removeFile
        /// A row of the keystore.
        case putKey, removeKey
        /// A pack's record. Its bytes are in a `packBytes` entry, or else in the blob of its id.
        case putPack, removePack, packBytes
        /// A ``RestorePoint`` as JSON.
        case commit
    }

    let kind: Kind
    var key: [UInt8] = []
    var value: [UInt8] = []
    var offset: UInt64 = 0

    func append(to bytes: inout [UInt8]) {
        bytes.append(kind.rawValue)
        for number in [offset, UInt64(key.count), UInt64(value.count)] {
            withUnsafeBytes(of: number.bigEndian) { bytes += $0 }
        }
        bytes += key
        bytes += value
    }

    static func all(in bytes: [UInt8]) throws -> [BackupEntry] {
        var rest = bytes[...]
        var entries = [BackupEntry]()
        func pop(_ count: UInt64) throws -> ArraySlice<UInt8> {
            guard count <= rest.count else { throw MalformedBytes("backup entry", .badField) }
            defer { rest = rest.dropFirst(Int(count)) }
            return rest.prefix(Int(count))
        }
        while let first = rest.popFirst() {
            guard let kind = Kind(rawValue: first) else {
                throw NodeError(
                    .damaged, "the backup was made by a newer release",
                    hint: "restore it with that release")
            }
            let head = try (0..<3).map { _ in UInt64(networkOrder: try pop(8)) }
            entries.append(
                BackupEntry(
                    kind: kind, key: Array(try pop(head[1])), value: Array(try pop(head[2])),
                    offset: head[0]))
        }
        return entries
    }
}

extension UInt64 {
    var networkOrder: [UInt8] { withUnsafeBytes(of: bigEndian) { [UInt8]($0) } }

    init(networkOrder bytes: some Sequence<UInt8>) {
        self = bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }
}
