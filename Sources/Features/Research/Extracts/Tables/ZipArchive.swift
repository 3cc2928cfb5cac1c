import CZlib

/// A ZIP archive of uncompressed files (PKWARE's APPNOTE, 4.3), below 4 GiB.
enum ZipArchive {
    typealias File = (name: String, bytes: [UInt8])

    static let mediaType = "application/zip"
    private static let fileSignature = 0x0403_4b50
    private static let headerBytes = 30

    static func bytes(of files: [File]) -> [UInt8] {
        var archive = [UInt8]()
        var directory = [UInt8]()
        archive.reserveCapacity(files.reduce(0) { $0 + $1.bytes.count + 256 })
        for (name, bytes) in files {
            let checksum = Int(crc32(0, bytes, UInt32(bytes.count)))
            // Version 1.0, no flags, stored, dated 1 January 1980, and no extra field.
            let fields =
                [
                    words(10, 0, 0, 0, 0x21), longs(checksum, bytes.count, bytes.count),
                    words(name.utf8.count, 0),
                ].flatMap { $0 }
            directory += [longs(0x0201_4b50), words(10), fields, words(0, 0, 0)].joined()
            directory += longs(0, archive.count) + name.utf8
            archive += longs(fileSignature) + fields + name.utf8
            archive += bytes
        }
        let end = [
            longs(0x0605_4b50), words(0, 0, files.count, files.count),
            longs(directory.count, archive.count), words(0),
        ]
        archive += directory + end.joined()
        return archive
    }

    /// Reads what `bytes(of:)` wrote, up to the first file that is not whole.
    static func files(in archive: [UInt8]) -> [File] {
        var files = [File]()
        var rest = archive[...]
        func number(at offset: Int, _ size: Int) -> Int {
            rest.dropFirst(offset).prefix(size).reversed().reduce(0) { $0 << 8 | Int($1) }
        }
        while rest.count >= headerBytes, number(at: 0, 4) == fileSignature {
            let size = number(at: 18, 4)
            let nameSize = number(at: 26, 2)
            guard rest.count >= headerBytes + nameSize + size else { break }
            rest.removeFirst(headerBytes)
            let name = String(decoding: rest.prefix(nameSize), as: UTF8.self)
            files.append((name, Array(rest.dropFirst(nameSize).prefix(size))))
            rest.removeFirst(nameSize + size)
        }
        return files
    }

    private static func words(_ values: Int...) -> [UInt8] {
        values.flatMap { withUnsafeBytes(of: UInt16($0).littleEndian) { [UInt8]($0) } }
    }

    private static func longs(_ values: Int...) -> [UInt8] {
        values.flatMap { withUnsafeBytes(of: UInt32($0).littleEndian) { [UInt8]($0) } }
    }
}
