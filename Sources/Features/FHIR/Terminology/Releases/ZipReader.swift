import CZlib
import CairnKit
import FoundationEssentials

/// Reads the stored and deflated members of a zip or Zip64 archive (PKWARE's APPNOTE).
struct ZipReader {
    private let archive: ReleaseFile
    private let data: Data

    /// In a 32-bit field: the value is in a Zip64 field.
    private static let overflow = 0xffff_ffff

    init(_ archive: ReleaseFile) throws {
        self.archive = archive
        data = try ReleaseFile.mapped(archive.path)
    }

    private var damaged: CommandFailure { archive.failure("the archive is incomplete or damaged") }

    private func bytes(_ at: Int, _ count: Int) throws -> Data {
        guard at >= 0, at <= data.count, count <= data.count - at else { throw damaged }
        return data[at..<at + count]
    }

    /// Little-endian. Of eight bytes six are read, so that sums cannot overflow.
    private func number(_ at: Int, _ size: Int) throws -> Int {
        try bytes(at, size).prefix(6).reversed().reduce(0) { $0 << 8 | Int($1) }
    }

    func members() throws -> [ReleaseFile] {
        let ends = stride(from: data.count - 22, through: max(0, data.count - 22 - 0xffff), by: -1)
        guard let end = try ends.first(where: { try number($0, 4) == 0x0605_4b50 }) else {
            throw damaged
        }
        var count = try number(end + 10, 2)
        var at = try number(end + 16, 4)
        if end >= 20, try number(end - 20, 4) == 0x0706_4b50 {
            let end = try number(end - 12, 8)
            count = try number(end + 32, 8)
            at = try number(end + 48, 8)
        }
        var files: [ReleaseFile] = []
        for _ in 0..<count {
            guard try number(at, 4) == 0x0201_4b50 else { throw damaged }
            let name = try bytes(at + 46, number(at + 28, 2))
            let path = String(decoding: name, as: UTF8.self).replacing("\\", with: "/")
            files.append(ReleaseFile(path: "\(archive.path)/\(path)") { [at] in try read(at, $0) })
            at += try 46 + name.count + number(at + 30, 2) + number(at + 32, 2)
        }
        return files.filter { !$0.path.hasSuffix("/") && !$0.name.hasPrefix(".") }
    }

    /// The compressed bytes of the member with this central directory header.
    private func content(_ header: Int) throws -> Data {
        // Size, compressed size and offset, in the order of the Zip64 field.
        var values = try [24, 20, 42].map { try number(header + $0, 4) }
        var extra = try header + 46 + number(header + 28, 2)
        if values.contains(Self.overflow) {
            while try number(extra, 2) != 1 { extra += try 4 + number(extra + 2, 2) }
            for index in values.indices where values[index] == Self.overflow {
                values[index] = try number(extra + 4, 8)
                extra += 8
            }
        }
        let local = values[2]
        return try bytes(local + 30 + number(local + 26, 2) + number(local + 28, 2), values[1])
    }

    private func read(_ header: Int, _ visit: (ReleaseFile.Bytes) throws -> Bool) throws {
        let method = try number(header + 10, 2)
        guard try number(header + 8, 2) & 1 == 0, [0, 8].contains(method) else {
            throw CommandFailure.usage(
                "\(archive.path) is encrypted, or not compressed with deflate",
                hint: "unpack it, and import the folder")
        }
        var checksum: uLong = 0
        func pass(_ piece: ReleaseFile.Bytes) throws -> Bool {
            guard !piece.isEmpty else { return true }
            checksum = crc32_z(checksum, piece.bindMemory(to: UInt8.self).baseAddress, piece.count)
            return try visit(piece)
        }
        let isWhole = try content(header).withUnsafeBytes {
            try method == 0 ? pass($0) : inflated($0, pass)
        }
        guard try !isWhole || checksum == number(header + 16, 4) else { throw damaged }
    }

    /// Whether the visitor took all of it.
    private func inflated(_ input: ReleaseFile.Bytes, _ visit: (ReleaseFile.Bytes) throws -> Bool)
        throws -> Bool
    {
        let ending = try Inflate.pieces(of: input, .raw, visit)
        guard ending == .complete || ending == .stopped else { throw damaged }
        return ending == .complete
    }
}
