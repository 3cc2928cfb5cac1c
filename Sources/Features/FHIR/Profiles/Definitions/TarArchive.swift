/// Reads the regular files of a tar archive in memory: ustar, with GNU and pax long names.
enum TarArchive {
    typealias File = (path: [String], bytes: ArraySlice<UInt8>)

    private static let blockBytes = 512

    static func files(in archive: [UInt8]) throws -> [File] {
        var files: [File] = []
        var rest = archive[...]
        var longName: String?
        while rest.count >= blockBytes {
            let header = Array(rest.prefix(blockBytes))
            if header.allSatisfy({ $0 == 0 }) { return files }
            rest = rest.dropFirst(blockBytes)
            // The checksum counts its own field as blanks.
            let sum = (header[..<148] + header[156...]).reduce(8 * 0x20) { $0 + Int($1) }
            guard octal(header[148..<156]) == sum, let size = octal(header[124..<136]),
                (0...rest.count).contains(size)
            else { break }
            let content = rest.prefix(size)
            rest = rest.dropFirst((size + blockBytes - 1) / blockBytes * blockBytes)
            switch Unicode.Scalar(header[156]) {
            case "L": longName = text(content)
            case "x":
                longName = text(content).split(separator: "\n").map { $0.drop { $0 != " " } }
                    .first { $0.hasPrefix(" path=") }.map { String($0.dropFirst(" path=".count)) }
            case "0", "\0":
                let prefix = text(header[257..<263]) == "ustar" ? text(header[345..<500]) : ""
                let name = longName.take() ?? "\(prefix)/\(text(header[..<100]))"
                let path = name.split(separator: "/").map(String.init).filter { $0 != "." }
                files.append((path, content))
            default: longName = nil
            }
        }
        throw FHIRPackage.refusal("the file is not a tar archive, or is truncated")
    }

    private static func text(_ field: ArraySlice<UInt8>) -> String {
        String(decoding: field.prefix { $0 != 0 }, as: UTF8.self)
    }

    private static func octal(_ field: ArraySlice<UInt8>) -> Int? {
        Int(text(field).filter { $0 != " " }, radix: 8)
    }
}
