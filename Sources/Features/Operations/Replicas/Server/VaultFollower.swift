import CairnKit
import FoundationEssentials

/// Keeps a replica's keystore, catalogue and feature stores like the primary's.
///
/// At each start it compares all rows, while the primary goes on writing, and then applies the
/// changes since the comparison began. Every change is idempotent, so the two end up the same.
final class VaultFollower: Sendable {
    struct Progress {
        /// The session of the primary that this replica follows.
        var session: String?
        var next: UInt64 = 0
        /// The primary has indexed the ledger up to here, and all that it changed for that is here.
        var height: UInt64?
        var purged = FeedPlace()
        /// Whether keys were destroyed since erased copies last left the index.
        var mustPurge = false
        var receiptsNs: Int64 = 0
        /// The fingerprint of the ``MemberSettings`` that were copied last.
        var settings: Data?
        /// Whether those name another backup than this node has started with.
        var hasNewBackup = false
        /// A site file that has changed, and that the node reads only when it starts.
        var changedFile: String?
        /// Sent with each request for changes.
        var offer: Offer?

        /// Why the node must start again before it may take over.
        var restartReason: String? {
            hasNewBackup
                ? "the member's backup has changed" : changedFile.map { "\($0) has changed" }
        }
    }

    /// The feed cannot continue from this replica's position.
    struct Outdated: Error {}

    let progress = Mutex(Progress())
    let copies: CopyFollower
    let tables: Tables
    let siteFiles: SiteFileMirror
    private let identity: NodeIdentity
    private var keystore: Keystore { tables.vault.keystore }

    /// The kind of row that notes an erasure whose keys are destroyed.
    private static let erasureKind: UInt8 = 11
    /// The number to which rotated keys are bound when encrypted under the storage key. No batch of
    /// audit events uses it.
    static let keysNumber = UInt64.max

    init(
        _ tables: Tables, _ copies: CopyFollower, _ siteFiles: SiteFileMirror,
        _ identity: NodeIdentity
    ) {
        self.tables = tables
        self.copies = copies
        self.siteFiles = siteFiles
        self.identity = identity
    }

    /// The height that this replica had reached before this start; `nil` while its copy is
    /// incomplete.
    func storedHeight() throws -> UInt64? {
        guard let row = try keystore.store.get(Tables.heightKey) else {
            return identity.node == identity.firstNode ? 0 : nil
        }
        return row.isEmpty ? nil : row.reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Whether it was added and has not begun to copy the keys.
    func isNew() throws -> Bool {
        try identity.node != identity.firstNode && keystore.store.get(Tables.heightKey) == nil
    }

    /// Keeps this node from taking over until it has compared its tables with a primary's.
    func markIncomplete() throws {
        try keystore.mirror([KeyValueRow(Tables.heightKey, [])], durable: true)
    }

    /// Compares all tables, and follows the feed to its end. Nothing may read the vault meanwhile.
    func synchronize(with link: PrimaryLink, height: UInt64) async throws {
        let begun: BeginAnswer = try await link.ask("begin", BeginRequest(height: height))
        progress.withLock {
            $0 = Progress(
                session: begun.session, next: begun.next, mustPurge: true,
                changedFile: $0.changedFile)
        }
        try await BlockingPool.run { [self] in
            try markIncomplete()
            try keystore.mirror(generation: [UInt8](begun.generation))
        }
        try await compare(.keystore, with: link)
        try await compare(.packs, with: link)
        try await handOverStores(to: link, session: begun.session)
        try await handOverEscrow(to: link, session: begun.session)
        try tables.stores.markReplicated()
        try await compare(.stores, with: link)
        var reached = begun.height
        while true {
            let answer = try await pull(from: link, published: nil, isWhole: false)
            for case .height(let height) in answer.changes ?? [] { reached = height }
            if !answer.hasMore { break }
        }
        try await BlockingPool.run { [self, reached] in try apply([.height(reached)], isWhole: true)
        }
        progress.withLock { $0.hasNewBackup = false }
    }

    /// Release 0.5.0 kept feature state only at the node that made it. So before its first
    /// comparison, which would delete them, a node gives the primary the files that it has. Those
    /// from a backup may have been removed since.
    private func handOverStores(to link: PrimaryLink, session: String) async throws {
        guard !tables.stores.isReplicated, !FileSystem.exists(tables.directory.restored) else {
            return
        }
        var after: [UInt8]?
        repeat {
            let page = try await BlockingPool.run { [tables, after] in
                try tables.page(.stores, after: after)
            }
            let _: Bool = try await link.ask(
                "adopt", AdoptRequest(session: session, rows: PackedRows(page.rows)))
            after = page.last
        } while after != nil
    }

    /// Precedes the first copy of site files, which would otherwise end the member's escrow.
    private func handOverEscrow(to link: PrimaryLink, session: String) async throws {
        guard let escrow = try siteFiles.unreplicatedEscrow() else { return }
        let _: Bool = try await link.ask(
            "adopt", AdoptRequest(session: session, rows: PackedRows([]), escrow: escrow))
    }

    /// Fetches and applies the next changes, and acknowledges those before.
    ///
    /// - Parameters:
    ///   - published: how far this node has indexed the ledger; `nil` while it is starting.
    ///   - isWhole: whether the vault was the same as the primary's before.
    @discardableResult
    func pull(
        from link: PrimaryLink, published: UInt64?, isWhole: Bool = true
    ) async throws -> ChangesAnswer {
        let now = progress.withLock { $0 }
        let answer: ChangesAnswer = try await link.ask(
            "changes",
            ChangesRequest(
                session: now.session ?? "", next: now.next, published: published,
                purged: now.purged, keys: Data(identity.keys.rotatedFingerprint),
                settings: now.settings, siteFiles: siteFiles.digests, offer: now.offer))
        guard let changes = answer.changes else { throw Outdated() }
        if let sealed = answer.settings {
            try await BlockingPool.run { [self] in try apply(settings: sealed) }
        }
        if let sealed = answer.siteFiles {
            try await BlockingPool.run { [self] in
                try apply(siteFiles: sealed, isStarting: published == nil)
            }
        }
        if !changes.isEmpty {
            try await BlockingPool.run { [self] in try apply(changes, isWhole: isWhole) }
        }
        progress.withLock { progress in
            progress.next = now.next + UInt64(changes.count)
            progress.receiptsNs = answer.receiptsNs
        }
        return answer
    }

    /// Makes a table like the primary's. Only pages that differ are fetched.
    func compare(_ table: Table, with link: PrimaryLink) async throws {
        let session = progress.withLock { $0.session } ?? ""
        var after: Data?
        repeat {
            for wantsRows in [false, true] {
                let page: PageAnswer = try await link.ask(
                    "page",
                    PageRequest(session: session, table: table, after: after, wantsRows: wantsRows))
                let isSame = try await BlockingPool.run { [self, after] in
                    try reconcile(table, after: after, page)
                }
                guard isSame else { continue }
                after = page.last
                break
            }
        } while after != nil
    }

    /// Returns `false` if the page differs and came without its rows.
    private func reconcile(_ table: Table, after: Data?, _ page: PageAnswer) throws -> Bool {
        let own = try tables.rows(
            table, after: after.map { [UInt8]($0) }, through: page.last.map { [UInt8]($0) })
        guard let rows = try page.rows?.unpacked() else {
            return PackedRows(own).digest == page.digest
        }
        let known = Set(own)
        let kept = Set(rows.map(\.key))
        let changed =
            own.filter { !kept.contains($0.key) }.map { KeyValueRow($0.key, nil) }
            + rows.filter { !known.contains($0) }
        switch table {
        case .keystore: try write(changed, durable: false)
        case .packs: try mirror(packs: changed)
        case .stores: try tables.stores.follow(changed)
        case .receipts: try changed.forEach(tables.keepReceipt)
        }
        return true
    }

    private func apply(settings sealed: Data) throws {
        let settings = try MemberSettings(sealed: sealed, identity)
        let fingerprint = try settings.fingerprint
        let hasNewBackup = try settings.write(to: tables.directory, identity)
        progress.withLock { progress in
            progress.settings = fingerprint
            if hasNewBackup { progress.hasNewBackup = true }
        }
    }

    /// A node that is starting has read its storage backends, and no other site file yet.
    private func apply(siteFiles sealed: Data, isStarting: Bool) throws {
        let stale = try siteFiles.apply(sealed).first {
            isStarting ? siteFiles.path($0) == tables.directory.providersFile : $0.use == .atStart
        }
        if let stale { progress.withLock { $0.changedFile = stale.name } }
    }

    /// Applies changes in order, durably. Batches of the keystore that follow each other are
    /// written as one.
    private func apply(_ changes: [Change], isWhole: Bool) throws {
        var rows = [KeyValueRow]()
        var isDurable = false
        var height: UInt64?
        func flush() throws {
            if !rows.isEmpty { try write(rows, durable: isDurable) }
            rows = []
            isDurable = false
        }
        for change in changes {
            switch change {
            case .keystore(let batch):
                rows += try batch.unpacked()
                isDurable = true
            case .packs(let packs):
                try flush()
                try mirror(packs: try packs.unpacked())
            case .stores(let files):
                try flush()
                try tables.stores.follow(try files.unpacked())
            case .generation(let bytes):
                try flush()
                try keystore.mirror(generation: [UInt8](bytes))
            case .height(let reached):
                guard isWhole else { continue }
                height = reached
                let bytes = withUnsafeBytes(of: reached.bigEndian) { [UInt8]($0) }
                rows.append(KeyValueRow(Tables.heightKey, bytes))
                isDurable = isDurable || progress.withLock { $0.height == nil }
            }
        }
        try flush()
        if let height { progress.withLock { $0.height = height } }
    }

    private func write(_ rows: [KeyValueRow], durable: Bool) throws {
        try copies.willWrite(rows)
        try keystore.mirror(rows, durable: durable)
        copies.didWrite(rows)
        if rows.contains(where: { $0.key.first == VaultFollower.erasureKind && $0.value != nil }) {
            progress.withLock { $0.mustPurge = true }
        }
    }

    private func mirror(packs: [KeyValueRow]) throws {
        for row in packs {
            try tables.vault.mirror(
                pack: try Identifier(field: Data(row.key), of: "pack"), record: row.value)
        }
    }
}
