import Glibc

/// How a key-value folder is opened. These numbers bound its memory.
package struct KeyValueOptions: Sendable {
    /// A read-only open MUST NOT change any file of the folder, and creates none.
    package var readOnly = false

    /// Whether a write goes to RocksDB's own log by default. Without it a crash loses the newest
    /// writes (never a part of one, never an older before a newer), which is right where another
    /// log can repeat them.
    package var writeAheadLog = true

    /// One memtable; four of them at most are held, the others until they are written out.
    package var writeBufferBytes = 8 << 20

    /// Cached data blocks.
    package var blockCacheBytes = 16 << 20

    /// Files kept open, each with its index and filter in memory: about 1 MB for a table of 64 MiB.
    /// A read from any other file loads both again, which costs a hundred times the read itself.
    package var openFilesMax = KeyValueOptions.openFiles(ofLimit: sysconf(Int32(_SC_OPEN_MAX)))

    /// Whether the last level, which has most rows and is rewritten least, is compressed with LZ4.
    package var compressesOldRows = false

    /// Where keys carry versions: which of them may go.
    package var pruning: VersionPruning?

    /// A key range stored in its own column family. If its rows are many and large, this speeds up
    /// reads and writes of the others. It has many files, so it suits point reads and not scans.
    package var apart: KeyRange?

    package init() {}

    /// A store's share of the descriptors of its process. A node has four stores, and sockets.
    static func openFiles(ofLimit limit: Int) -> Int {
        min(max(limit / 8, openFilesRange.lowerBound), openFilesRange.upperBound)
    }

    /// From what fits the usual limit of 1,024 descriptors to the files of a terabyte.
    private static let openFilesRange = 256...16_384
    /// Memtables at once: one that takes writes, and others that wait to be written out, so that a
    /// burst need not wait for the disk.
    static let writeBuffers: Int32 = 4
    /// Flushed files that are merged into the next level together. Keys are random, so each merge
    /// rewrites that whole level; RocksDB's default is 4.
    static let newFilesMax: Int32 = 10
    /// The same for the `apart` family, whose first level holds as much as these files. Rows that
    /// are soon replaced then end in that level, after one or two merges.
    static let apartNewFilesMax: Int32 = 30
    /// Flushed files of that family from which writes slow down, and from which they stop.
    static let apartFilesToSlow: Int32 = 45
    static let apartFilesToStop: Int32 = 60
    /// The first level of the other family. That is flushed whenever the `apart` one is, so its new
    /// files are too small to be merged into RocksDB's usual 256 MiB.
    static let besideApartLevelBytes: UInt64 = 64 << 20
    /// Each further level of both families holds so many times more. A row is rewritten about half
    /// as many times in each; RocksDB's default is 10.
    static let levelRatioWithApart = 5.0
    /// Ten bits a key make one in a hundred reads of an absent key touch the disk.
    static let bloomBitsPerKey = 10.0
    /// What a memtable's filter takes of its size.
    static let memtableBloomRatio = 0.1
    /// Further options, in RocksDB's option string syntax.
    ///
    /// Memtable inserts start from a hint per first key byte, because batches are sorted. RocksDB
    /// 7.8 also applies the hint to range tombstones, which are in another list: ranges MUST NOT be
    /// deleted.
    ///
    /// At most `bytesPerSync` of a new file is unsynced at any time. Otherwise a disk slower than
    /// `bytesPerSecond` builds a queue that delays other syncs.
    ///
    /// The manifest grows by a line for each flush, so 64 KiB are preallocated, not 4 MiB.
    ///
    /// Open files are kept in one list. Divided among RocksDB's usual 64, they would push each
    /// other out of the fuller ones long before there are `openFilesMax`.
    static let further =
        "memtable_insert_with_hint_prefix_extractor=rocksdb.FixedPrefix.1;"
        + "strict_bytes_per_sync=true;manifest_preallocation_size=65536;"
        + "table_cache_numshardbits=0"
    /// Small blocks: the reads are points of some 100 bytes, and a block is what a miss costs.
    static let blockBytes = 4 << 10
    /// Bytes of a new file after which they are sent to the disk.
    static let bytesPerSync: UInt64 = 512 << 10
    /// The rate limit for flushes and compactions, above what a full load needs.
    static let bytesPerSecond: Int64 = 160 << 20
    static let refillMicroseconds: Int64 = 10_000
    /// RocksDB's own default: one in ten requests of low priority goes before those of high.
    static let fairness: Int32 = 10
    /// RocksDB's own diagnostics, kept short.
    static let infoLogFiles = 2
    /// One flush and two compactions, on threads that all stores share. With one compaction, a
    /// store whose writes are throttled would wait for that of another while a core is idle.
    static let backgroundJobs: Int32 = 3
}
