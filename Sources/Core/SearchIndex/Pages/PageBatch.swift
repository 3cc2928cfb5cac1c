import ChainStore

/// The pages that one flush writes, which take the database from one commit to a later one.
struct PageBatch {
    /// In the order of their numbers, beginning with page 0.
    let pages: [(key: Int, value: Page)]
    /// The database's size afterwards, in pages.
    let count: Int
    /// Once set, the database file may be half written, and the log must stay as it is.
    var isLogged = false

    private static let logHeaderSize = 32
    private static let frameHeaderSize = 24

    /// Writes the pages as one transaction of a write-ahead log, which SQLite itself applies after
    /// a crash (https://www.sqlite.org/fileformat2.html#walformat).
    func write(log: SealedFile) throws {
        var checksum = LogChecksum()
        let salts = UInt64.random(in: 0 ... .max)
        var header = [UInt8]()
        // The magic number for little-endian checksums, format, page size and checkpoint number.
        for word in [0x377F_0682, 3_007_000, Page.size, 0] {
            header.append(bigEndian: UInt32(word))
        }
        header.append(bigEndian: salts)
        header.withUnsafeBytes { checksum.add($0) }
        header.append(bigEndian: checksum.value)
        try header.withUnsafeBytes { try log.write($0, at: 0) }
        var offset = Self.logHeaderSize
        let last = pages.last?.key
        try forEach(pages[...]) { number, page in
            // The frame that gives the database's size commits.
            let lead = (UInt64(number + 1) << 32 | UInt64(number == last ? count : 0)).bigEndian
            withUnsafeBytes(of: lead) { checksum.add($0) }
            checksum.add(page)
            try [lead, salts.bigEndian, checksum.value.bigEndian].withUnsafeBytes {
                try log.write($0, at: offset)
            }
            try log.write(page, at: offset + Self.frameHeaderSize)
            offset += Self.frameHeaderSize + Page.size
        }
        try log.sync()
    }

    /// Page 0 is blank until all others are durable. So a half-written database is refused if its
    /// log is lost or damaged.
    func write(database: SealedFile, halfway: () throws -> Void) throws {
        try [UInt8](repeating: 0, count: Page.size).withUnsafeBytes {
            try database.write($0, at: 0)
        }
        try database.sync()
        try halfway()
        for part in [pages.dropFirst(), pages.prefix(1)] {
            try forEach(part) { try database.write($1, at: $0 * Page.size) }
            try database.sync()
        }
    }

    private func forEach(
        _ pages: ArraySlice<(key: Int, value: Page)>,
        _ visit: (Int, UnsafeRawBufferPointer) throws -> Void
    ) throws {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Page.size, alignment: 16)
        defer { buffer.deallocate() }
        for (number, page) in pages {
            page.copyForDisk(number: number, of: count, to: buffer)
            try visit(number, UnsafeRawBufferPointer(buffer))
        }
    }
}

/// The running checksum of a write-ahead log.
private struct LogChecksum {
    private var first: UInt32 = 0
    private var second: UInt32 = 0

    var value: UInt64 { UInt64(first) << 32 | UInt64(second) }

    mutating func add(_ bytes: UnsafeRawBufferPointer) {
        var first = first
        var second = second
        var place = 0
        while place < bytes.count {
            let pair = bytes.loadUnaligned(fromByteOffset: place, as: UInt64.self).littleEndian
            first &+= UInt32(truncatingIfNeeded: pair) &+ second
            second &+= UInt32(truncatingIfNeeded: pair >> 32) &+ first
            place += 8
        }
        self.first = first
        self.second = second
    }
}
