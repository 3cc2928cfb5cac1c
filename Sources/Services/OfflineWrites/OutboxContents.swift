import ChainStore
import FoundationEssentials
import Identity
import LedgerCore
package import LedgerRuntime
package import NodeSupport

extension DataDirectory {
    /// The log of writes that the ledger does not have yet.
    package var outbox: String { path + "/outbox" }
    /// Names that log's newest durable record. It lies elsewhere, to reveal a replaced log.
    package var outboxHead: String { keys + "/outbox.head" }
}

/// One record of the outbox's log; see docs/reference/file-formats.md.
struct OutboxRecord: Codable {
    /// The SHA-256 of the record before it.
    var previous = "\(Digest.zero)"
    /// The height of the oldest record that is still needed.
    var oldest: UInt64 = 1
    /// The highest entry number so far.
    var number: UInt64 = 0
    /// The highest counter that was sent to the ledger.
    var counter: UInt64 = 0
    /// Until which block time an erasure or a revocation of this node may still be accepted.
    var commandEndMs: UInt64 = 0
    /// Since when the node is offline, once that has lasted a minute.
    var offlineSinceMs: UInt64?
    /// New and changed entries.
    var entries: [OutboxEntry.Stored] = []
    /// The numbers of entries that have left.
    var closed: [UInt64] = []

    static let channel = "outbox"
    /// A key id and an Ed25519 signature precede the JSON.
    static let prefixBytes = Digest.size + 64

    static func message(_ json: some Collection<UInt8>) -> [UInt8] {
        Domain.outboxRecord.prefix + Digest.sha256(Array(json)).bytes
    }

    static func head(_ height: UInt64, _ digest: Digest) -> [UInt8] {
        withUnsafeBytes(of: height.bigEndian) { [UInt8]($0) } + digest.bytes
    }
}

/// An outbox as it lies on the disk, verified without changing a file.
package struct OutboxContents {
    /// The entries that the ledger has not accepted, in order.
    package private(set) var entries: [OutboxEntry] = []
    /// By entry number: the height of the record with its current form.
    private(set) var heights: [UInt64: UInt64] = [:]
    private(set) var newest = OutboxRecord()
    private(set) var digest = Digest.zero
    private(set) var height: UInt64 = 0
    /// A position in each segment file, oldest first.
    private(set) var segments: [ChainPosition] = []

    /// - Throws: `NodeError.damaged` if the log was edited, shortened, removed or replaced.
    package init(_ directory: DataDirectory, _ identity: NodeIdentity, _ state: LedgerState) throws
    {
        do {
            let open = try read(directory, identity, state)
            entries = try open.map { try OutboxEntry($0, member: identity.member) }
        } catch {
            throw NodeError(
                .damaged, "the outbox \(directory.outbox) was altered: \(error.nodeMessage)",
                hint: "put its newest copy back; if there is none, restore the whole data "
                    + "directory from your backup")
        }
        for entry in entries where try state.store.transaction(entry.id) != nil {
            heights[entry.number] = nil
        }
        entries = entries.filter { heights[$0.number] != nil }.sorted { $0.number < $1.number }
    }

    private mutating func read(
        _ directory: DataDirectory, _ identity: NodeIdentity, _ state: LedgerState
    ) throws -> [OutboxEntry.Stored] {
        let head = try FileSystem.readIfPresent(directory.outboxHead, limitBytes: 1_024) ?? []
        let durable = head.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        var open = [UInt64: OutboxEntry.Stored]()
        var last = [UInt8]()
        if !FileSystem.isAbsent(directory.outbox) {
            let findings = try ChainLog.inspect(
                directory: directory.outbox, network: identity.genesis.digest,
                channel: OutboxRecord.channel
            ) { record in
                try follow(record)
                last = record.payload
                guard height != durable || head == OutboxRecord.head(height, digest) else {
                    throw NodeError(.damaged, "record \(height) is not the one that was written")
                }
                for entry in newest.entries {
                    open[entry.number] = entry
                    heights[entry.number] = height
                }
                for number in newest.closed {
                    open[number] = nil
                    heights[number] = nil
                }
            }
            if let found = findings.first(where: { !$0.isHarmless && $0.kind != .unknownFile }) {
                throw NodeError(.damaged, "\(found.file) is damaged at offset \(found.offset)")
            }
        }
        guard height >= durable else {
            throw NodeError(.damaged, "it ends at record \(height), but \(durable) were written")
        }
        guard let first = segments.first else { return [] }
        guard first.segment <= newest.oldest else {
            throw NodeError(.damaged, "the records before \(first.segment) are missing")
        }
        // Through the hash chain, the last signature covers all records.
        guard try Self.isSigned(last, identity, state) else {
            throw NodeError(.damaged, "record \(height) is not signed by this node")
        }
        return Array(open.values)
    }

    private mutating func follow(_ record: ChainRecord) throws {
        newest = try JSONDecoder().decode(
            OutboxRecord.self, from: Data(record.payload.dropFirst(OutboxRecord.prefixBytes)))
        guard segments.isEmpty || newest.previous == "\(digest)" else {
            throw NodeError(.damaged, "record \(record.height) does not follow the one before it")
        }
        height = record.height
        digest = Digest.sha256(record.payload)
        if segments.last?.segment != record.position.segment { segments.append(record.position) }
    }

    private static func isSigned(_ payload: [UInt8], _ identity: NodeIdentity, _ state: LedgerState)
        throws -> Bool
    {
        guard let id = Digest(payload.prefix(Digest.size)) else { return false }
        var key = try identity.keys.signingKeys(.stamp).map { try $0.publicKey() }
            .first { $0.id == id }
        if key == nil, let former = try state.keyState(id), Identifier(former.node) == identity.node
        {
            key = try PublicKey(former.key)
        }
        guard let key else { return false }
        return try ParsedKey(key).verifies(
            Array(payload[Digest.size..<OutboxRecord.prefixBytes]),
            over: OutboxRecord.message(payload.dropFirst(OutboxRecord.prefixBytes)))
    }
}
