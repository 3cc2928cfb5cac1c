import Synchronization
internal import CRocksDB

/// An ordered map from bytes to bytes in a folder (RocksDB; keys of a range MAY lie in a column
/// family of their own).
///
/// Contract:
/// - All methods MAY be called from any threads at once. Reads do not wait for writes.
/// - `write` is atomic, also over a crash: a batch is there whole or not at all, and never without
///   the batches before it.
/// - A batch survives a crash of the process if the store was opened with `writeAheadLog`, and a
///   loss of power if it was also written `durable`. Without the log only `flush()` and `close()`
///   make batches durable, and RocksDB by itself when its memory is full; a crash loses the newest
///   ones.
/// - A read-only store MUST NOT change or create any file of the folder.
/// - One process at a time may hold a folder open for writing.
/// - Damaged blocks make reads throw `.damaged`; nothing is repaired or skipped.
package final class KeyValueStore: Sendable {
    let connection: Connection
    private let writeAheadLog: Bool
    let interceptor = Mutex<(any WriteInterceptor)?>(nil)

    /// Every batch that is written.
    package let changes: ChangeLog
    /// The keys of every batch that is written.
    package let changedKeys = ChangedKeys()
    private let writes = Atomic(0)

    /// Grows before any write or `close` returns. What was read is current while it stays the same.
    package var revision: Int { writes.load(ordering: .acquiring) }

    /// The folder.
    package var path: String { connection.path }

    private init(connection: Connection, writeAheadLog: Bool) {
        self.connection = connection
        self.writeAheadLog = writeAheadLog
        changes = ChangeLog(journal: connection.readOnly ? nil : connection.path + "/CHANGES") {
            rocksdb_get_latest_sequence_number(connection.database)
        }
    }

    /// Opens the folder `path`, made if it is absent and the open is not read-only.
    package static func open(
        path: String, options: KeyValueOptions = KeyValueOptions()
    ) throws(KeyValueError) -> KeyValueStore {
        let connection = try Connection.opening.withLock { _ throws(KeyValueError) in
            try Connection(path: path, configuration: options)
        }
        return KeyValueStore(connection: connection, writeAheadLog: options.writeAheadLog)
    }

    /// Removes the files of the folder, which nobody may have open.
    package static func destroy(path: String) throws {
        let options: OpaquePointer = rocksdb_options_create()
        defer { rocksdb_options_destroy(options) }
        var message: UnsafeMutablePointer<CChar>?
        rocksdb_destroy_db(options, path, &message)
        if let text = takeMessage(&message) { throw KeyValueError(message: text, path: path) }
    }

    /// The value of `key`, copied once, or `nil`.
    package func get(_ key: [UInt8]) throws -> [UInt8]? {
        try connection.use { try fetch(key, options: connection.read) }
    }

    /// The values of `keys` in their order, all as of one moment, looked up together: for many keys
    /// that is faster than one by one.
    package func get(many keys: [[UInt8]]) throws -> [[UInt8]?] {
        if keys.count <= 1 { return try keys.map { try get($0) } }
        return try connection.use {
            try ManyReads(keys, families: connection.families).run(connection)
        }
    }

    /// Whether the store existed before the open without the column family for `apart` keys.
    package var lackedApart: Bool { connection.lackedApart }

    /// Fills a batch and applies it; nothing is applied where `fill` throws.
    package func write(durable: Bool, _ fill: (inout WriteBatch) throws -> Void) throws {
        try connection.use {
            var batch = WriteBatch(families: connection.families)
            try fill(&batch)
            try apply(batch, durable: durable)
        }
    }

    /// Applies a batch. `durable` syncs to disk, and throws unless the store was opened with
    /// `writeAheadLog`.
    package func write(_ batch: borrowing WriteBatch, durable: Bool) throws {
        guard connection.families.apart == nil else {
            throw KeyValueError(
                .failed, path: path,
                detail: "the store has several column families: use write(durable:_:)")
        }
        guard let interceptor = interceptor.withLock({ $0 }) else {
            return try connection.use { try apply(batch, durable: durable) }
        }
        try interceptor.intercept(batch.rows) {
            try connection.use { try apply(batch, durable: durable) }
        }
    }

    private func apply(_ batch: borrowing WriteBatch, durable: Bool) throws {
        guard !connection.readOnly else { throw readOnlyError }
        guard writeAheadLog || !durable else {
            throw KeyValueError(
                .failed, path: path, detail: "durable write without RocksDB's log: use flush()")
        }
        var message: UnsafeMutablePointer<CChar>?
        let options = connection.writeOptions(durable: durable)
        try changes.record {
            batch.rows
        } write: {
            rocksdb_write(connection.database, options, batch.pointer, &message)
            writes.add(1, ordering: .releasing)
            changedKeys.note(batch)
            try check(&message)
        }
    }

    /// Writes everything held in memory to files and waits for the disk.
    package func flush() throws { try flush(waits: true) }

    /// Starts a flush on RocksDB's own thread. With two column families, rows that refer to `apart`
    /// keys MUST NOT be written during the call.
    package func beginFlush() throws { try flush(waits: false) }

    private func flush(waits: Bool) throws {
        guard !connection.readOnly else { throw readOnlyError }
        try connection.use {
            let options = rocksdb_flushoptions_create()
            defer { rocksdb_flushoptions_destroy(options) }
            rocksdb_flushoptions_set_wait(options, waits ? 1 : 0)
            // Without a log each family is flushed separately: the `apart` one first, since main
            // rows may refer to it. RocksDB's single flush thread (a quarter of `backgroundJobs`,
            // at least one) keeps this order.
            for family in connection.families.flushed {
                var message: UnsafeMutablePointer<CChar>?
                rocksdb_flush_cf(connection.database, options, family, &message)
                try check(&message)
            }
        }
    }

    /// Waits for running calls, flushes and releases the folder. Later calls throw `.closed`; a
    /// second `close()` does nothing. MUST NOT be called from within a scan's callback.
    ///
    /// Errors of the last flush are not reported; call `flush()` first to see them.
    package func close() {
        connection.close()
        changes.close()
        writes.add(1, ordering: .releasing)
    }

    private var readOnlyError: KeyValueError {
        KeyValueError(.readOnly, path: path, detail: "the store was opened read-only")
    }

    func fetch(_ key: [UInt8], options: OpaquePointer) throws -> [UInt8]? {
        var message: UnsafeMutablePointer<CChar>?
        let slice = withCharacters(key) {
            rocksdb_get_pinned_cf(
                connection.database, options, connection.families.family(of: key), $0, $1, &message)
        }
        try check(&message)
        guard let slice else { return nil }
        defer { rocksdb_pinnableslice_destroy(slice) }
        var count = 0
        let start = rocksdb_pinnableslice_value(slice, &count)
        return [UInt8](UnsafeRawBufferPointer(start: start, count: count))
    }

    private func check(_ message: inout UnsafeMutablePointer<CChar>?) throws {
        guard let text = takeMessage(&message) else { return }
        throw KeyValueError(message: text, path: path)
    }

    /// Lends one iterator per key segment from `start` on, in order, all over one snapshot.
    ///
    /// - Parameter end: where iterators stop, so that they do not step over deleted keys beyond it.
    func withIterators(
        from start: [UInt8], to end: UnsafeRawBufferPointer?, verifying: Bool,
        _ body: (OpaquePointer, Families.Segment) throws -> ScanStep
    ) throws {
        try connection.use {
            let segments = connection.families.segments(from: start).filter { segment in
                end.map { segment.start.lexicographicallyPrecedes($0) } ?? true
            }
            let options: OpaquePointer = rocksdb_readoptions_create()
            let snapshot: OpaquePointer? =
                segments.count > 1 ? rocksdb_create_snapshot(connection.database) : nil
            if let snapshot { rocksdb_readoptions_set_snapshot(options, snapshot) }
            defer {
                rocksdb_readoptions_destroy(options)
                if let snapshot { rocksdb_release_snapshot(connection.database, snapshot) }
            }
            if let end {
                rocksdb_readoptions_set_iterate_upper_bound(options, end.baseAddress, end.count)
            }
            rocksdb_readoptions_set_verify_checksums(options, 1)
            // A pass over everything must not push out what the point reads need.
            rocksdb_readoptions_set_fill_cache(options, verifying ? 0 : 1)
            for segment in segments {
                let iterator: OpaquePointer = rocksdb_create_iterator_cf(
                    connection.database, options, segment.family)
                defer { rocksdb_iter_destroy(iterator) }
                let step = try body(iterator, segment)
                var message: UnsafeMutablePointer<CChar>?
                rocksdb_iter_get_error(iterator, &message)
                try check(&message)
                if step == .stop { return }
            }
        }
    }
}
