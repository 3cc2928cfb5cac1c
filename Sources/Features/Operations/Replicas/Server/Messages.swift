import CairnKit
import FoundationEssentials

/// What a replica copies from the primary, as rows in the order of their keys.
enum Table: String, Codable, Sendable {
    case keystore, packs, receipts, stores
}

/// One entry of the primary's feed.
enum Change: Codable, Sendable {
    /// An atomic batch.
    case keystore(PackedRows)
    case packs(PackedRows)
    case generation(Data)
    /// Files of feature stores.
    case stores(PackedRows)
    /// The primary has indexed this block; all that it changed for it came before.
    case height(UInt64)

    var sizeBytes: Int {
        switch self {
        case .keystore(let rows), .packs(let rows), .stores(let rows): rows.bytes.count + 32
        case .generation(let bytes): bytes.count + 32
        case .height: 32
        }
    }
}

/// Rows one after the other: key and value, each after its length in four bytes. A deletion has
/// the largest length and no value.
struct PackedRows: Codable, Sendable {
    let bytes: Data

    init(_ rows: [KeyValueRow]) {
        var bytes: [UInt8] = []
        for row in rows {
            for part in [row.key, row.value] {
                let count = part.map { UInt32($0.count) } ?? .max
                withUnsafeBytes(of: count.bigEndian) { bytes.append(contentsOf: $0) }
                bytes += part ?? []
            }
        }
        self.bytes = Data(bytes)
    }

    var digest: Data { Data(Digest.sha256([UInt8](bytes)).bytes) }

    func unpacked() throws -> [KeyValueRow] {
        var rest = [UInt8](bytes)[...]
        func take(_ count: Int) throws -> ArraySlice<UInt8> {
            guard count <= rest.count else { throw MalformedBytes("rows", .badField) }
            defer { rest = rest.dropFirst(count) }
            return rest.prefix(count)
        }
        func part() throws -> [UInt8]? {
            let count = try take(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            return count == .max ? nil : Array(try take(Int(count)))
        }
        var rows: [KeyValueRow] = []
        while !rest.isEmpty { rows.append(KeyValueRow(try part() ?? [], try part())) }
        return rows
    }
}

/// `POST /peer/v1/replica-begin`: a replica is about to compare its tables with the primary's.
struct BeginRequest: Codable, Sendable {
    /// Of its ledger. A primary that cannot index that far lacks keys which the replica may have.
    let height: UInt64
    /// Always set: without it, a node of 0.8.0 does not replicate feature stores.
    var hasStores = true
}

struct BeginAnswer: Codable, Sendable {
    let session: String
    /// Where the feed goes on.
    let next: UInt64
    let height: UInt64
    let generation: Data
    /// As in ``BeginRequest``.
    var hasStores = true
}

/// `POST /peer/v1/replica-adopt`: files from before their kind was replicated.
struct AdoptRequest: Codable, Sendable {
    let session: String
    /// Of feature stores.
    let rows: PackedRows
    /// See ``SiteFileMirror/unreplicatedEscrow()``.
    var escrow: Data?
}

/// `POST /peer/v1/replica-page`: the rows after a key, or their digest.
struct PageRequest: Codable, Sendable {
    let session: String
    let table: Table
    let after: Data?
    let wantsRows: Bool
}

struct PageAnswer: Codable, Sendable {
    /// The page's last key; `nil` where it reaches the table's end.
    let last: Data?
    let digest: Data
    let rows: PackedRows?
}

/// `POST /peer/v1/replica-changes`: acknowledges changes and waits for more.
struct ChangesRequest: Codable, Sendable {
    let session: String
    /// All before it are durable at the replica.
    let next: UInt64
    /// Up to where it has indexed the ledger; `nil` while it is starting.
    let published: UInt64?
    /// Up to where nothing is left of what was erased.
    let purged: FeedPlace
    /// Fingerprint of its token and reservation keys.
    let keys: Data
    /// Fingerprint of the ``MemberSettings`` that it has copied.
    let settings: Data?
    /// See ``SiteFileMirror/digests``.
    let siteFiles: [String: Data]?
    let offer: Offer?
    /// As in ``BeginRequest``.
    var hasStores = true
}

struct ChangesAnswer: Codable, Sendable {
    /// `nil` where the feed does not go on from there: the replica must compare anew.
    var changes: [Change]?
    var hasMore = false
    /// The primary's token and reservation keys, if they differ, under the member's storage key.
    var keys: Data?
    /// When the folder of erasure receipts was changed last.
    var receiptsNs: Int64 = 0
    /// The ``MemberSettings``, if they differ.
    var settings: Data?
    /// The site files that differ.
    var siteFiles: Data?
    /// Whether the primary asks for an ``Offer``.
    var seeksSuccessor: Bool?
}

/// A replica's offer to take over. It has just seen that it can write.
enum Offer: String, Codable, Sendable {
    /// In answer to a primary that seeks a successor.
    case asked
    /// By the operator's order.
    case ordered
}

/// A place in the feed and one in the ledger.
struct FeedPlace: Codable, Sendable {
    var next: UInt64 = 0
    var height: UInt64 = 0
}
