internal import CRocksDB

/// The keys from `lower` up to below `upper`.
package struct KeyRange: Sendable {
    package let lower: [UInt8]
    package let upper: [UInt8]

    package init(from lower: [UInt8], upTo upper: [UInt8]) {
        self.lower = lower
        self.upper = upper
    }

    func contains(_ key: [UInt8]) -> Bool {
        !key.lexicographicallyPrecedes(lower) && key.lexicographicallyPrecedes(upper)
    }
}

/// A store's column families: the default one, and optionally a second that gives one key range its
/// own memtables and files.
///
/// A batch that writes to both is atomic, also after a crash, because RocksDB flushes them together
/// (`atomic_flush`).
struct Families {
    /// The name of the second column family.
    static let apartName = "apart"
    static let mainName = "default"

    let main: OpaquePointer
    /// The separate key range and its column family.
    let apart: (range: KeyRange, handle: OpaquePointer)?

    func family(of key: [UInt8]) -> OpaquePointer {
        if let apart, apart.range.contains(key) { return apart.handle }
        return main
    }

    /// All families in flush order, the separate one first.
    var flushed: [OpaquePointer] { [apart?.handle, main].compactMap { $0 } }

    /// A contiguous key range within one family.
    struct Segment {
        let family: OpaquePointer
        let start: [UInt8]
        /// The exclusive upper bound; `nil` if unbounded.
        let end: [UInt8]?
    }

    /// Where the keys from `start` on lie, in their order.
    func segments(from start: [UInt8]) -> [Segment] {
        guard let (range, handle) = apart else {
            return [Segment(family: main, start: start, end: nil)]
        }
        var segments = [Segment]()
        if start.lexicographicallyPrecedes(range.lower) {
            segments.append(Segment(family: main, start: start, end: range.lower))
        }
        if start.lexicographicallyPrecedes(range.upper) {
            let begin = start.lexicographicallyPrecedes(range.lower) ? range.lower : start
            segments.append(Segment(family: handle, start: begin, end: range.upper))
        }
        let begin = start.lexicographicallyPrecedes(range.upper) ? range.upper : start
        segments.append(Segment(family: main, start: begin, end: nil))
        return segments
    }

    func destroy() {
        rocksdb_column_family_handle_destroy(main)
        if let apart { rocksdb_column_family_handle_destroy(apart.handle) }
    }

    /// A folder that was opened.
    struct Opened {
        let database: OpaquePointer
        let families: Families
        /// Whether the store existed without the second family.
        let lackedApart: Bool
    }

    /// Opens a store with its column families, creating the second one if needed.
    static func open(
        path: String, _ configuration: KeyValueOptions, _ options: OpaquePointer
    ) throws(KeyValueError) -> Opened {
        let lacked =
            configuration.apart != nil && names(path, options)?.contains(apartName) == false
        // A read-only open makes nothing.
        let range = lacked && configuration.readOnly ? nil : configuration.apart
        var opened = [mainName]
        if range != nil { opened.append(apartName) }
        // RocksDB keeps its own copy of each family's options.
        let apartOptions = makeApartOptions(from: options, configuration)
        defer { rocksdb_options_destroy(apartOptions) }
        var message: UnsafeMutablePointer<CChar>?
        var handles = [OpaquePointer?](repeating: nil, count: opened.count)
        let text = opened.map { Array($0.utf8CString) }.flatMap { $0 }
        let database = text.withUnsafeBufferPointer { text in
            var starts = [UnsafePointer<CChar>?]()
            var next = 0
            for name in opened {
                starts.append(text.baseAddress?.advanced(by: next))
                next += name.utf8.count + 1
            }
            let each: [OpaquePointer?] = [options, apartOptions]
            return configuration.readOnly
                ? rocksdb_open_for_read_only_column_families(
                    options, path, Int32(opened.count), starts, each, &handles, 0, &message)
                : rocksdb_open_column_families(
                    options, path, Int32(opened.count), starts, each, &handles, &message)
        }
        guard let database, message == nil, let main = handles[0] else {
            let text = takeMessage(&message) ?? "no handle"
            throw KeyValueError(message: text, path: path, otherwise: .cannotOpen)
        }
        var apart: (range: KeyRange, handle: OpaquePointer)?
        if let range, let handle = handles[1] { apart = (range, handle) }
        return Opened(
            database: database, families: Families(main: main, apart: apart), lackedApart: lacked)
    }

    /// A copy of a store's options with the levels of the second family.
    private static func makeApartOptions(
        from main: OpaquePointer, _ configuration: KeyValueOptions
    ) -> OpaquePointer {
        let options: OpaquePointer = rocksdb_options_create_copy(main)
        let files = KeyValueOptions.apartNewFilesMax
        let fileBytes = MemoryProfile.scaled(configuration.writeBufferBytes)
        rocksdb_options_set_level0_file_num_compaction_trigger(options, files)
        rocksdb_options_set_level0_slowdown_writes_trigger(
            options, KeyValueOptions.apartFilesToSlow)
        rocksdb_options_set_level0_stop_writes_trigger(options, KeyValueOptions.apartFilesToStop)
        rocksdb_options_set_max_bytes_for_level_base(options, UInt64(Int(files) * fileBytes))
        return options
    }

    /// The families of a folder; `nil` where there is no store in it.
    private static func names(_ path: String, _ options: OpaquePointer) -> [String]? {
        var message: UnsafeMutablePointer<CChar>?
        var count = 0
        let list = rocksdb_list_column_families(options, path, &count, &message)
        guard takeMessage(&message) == nil, let list else { return nil }
        defer { rocksdb_list_column_families_destroy(list, count) }
        return (0..<count).compactMap { list[$0].map { String(cString: $0) } }
    }
}
