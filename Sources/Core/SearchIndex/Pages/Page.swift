import CSealedVFS
import Foundation

/// A decrypted page of the database (https://www.sqlite.org/fileformat2.html). Pages are numbered
/// from 0 here, and from 1 in that document.
struct Page: Sendable {
    static let size = CAIRN_PAGE_BYTES
    /// The rest is reserved for the cipher, and is all zeros to SQLite.
    static let usableSize = size - CAIRN_PAGE_ROOM - CAIRN_PAGE_IDENTITY
    /// The lock-byte page, which SQLite never writes.
    static let unusedNumber = (1 << 30) / size
    /// The bytes of page 0 that are 2 with a write-ahead log, and 1 without.
    static let journalMode = 18..<20

    let bytes: [UInt8]

    init(_ start: UnsafeRawPointer) {
        bytes = [UInt8](UnsafeRawBufferPointer(start: start, count: Page.usableSize))
    }

    /// Fills a buffer with the bytes from an offset on.
    func copy(from offset: Int = 0, to buffer: UnsafeMutableRawBufferPointer) {
        guard let start = buffer.baseAddress else { return }
        let count = max(0, min(buffer.count, Page.usableSize - offset))
        bytes.withUnsafeBytes { source in
            if let source = source.baseAddress { memcpy(start, source + offset, count) }
        }
        memset(start + count, 0, buffer.count - count)
    }

    /// Fills a buffer with the page as it is stored in a database of `count` pages.
    ///
    /// `secure_delete` zeroes deleted rows and free pages, but rows that moved to another page
    /// leave copies in a b-tree page's unallocated region. That is zeroed here.
    func copyForDisk(number: Int, of count: Int, to buffer: UnsafeMutableRawBufferPointer) {
        copy(to: buffer)
        if number == 0 { for place in Page.journalMode { buffer[place] = 2 } }
        let header = number == 0 ? 100 : 0
        func short(_ place: Int) -> Int {
            Int(bytes[header + place]) << 8 | Int(bytes[header + place + 1])
        }
        // Other pages begin with a page number. Below 128 GiB, no b-tree header looks like one.
        guard short(0) << 16 | short(2) > count, let start = buffer.baseAddress else { return }
        let headerSize: Int
        switch bytes[header] {
        case 2, 5: headerSize = 12
        case 10, 13: headerSize = 8
        default: return
        }
        let pointersEnd = header + headerSize + 2 * short(3)
        let cells = short(5)
        guard pointersEnd < cells, cells <= Page.usableSize else { return }
        memset(start + pointersEnd, 0, cells - pointersEnd)
    }
}
