import CairnKit
import FoundationEssentials
import Glibc

/// A file of a downloaded release, on disk or in a zip archive. It is read in pieces.
struct ReleaseFile {
    typealias Bytes = UnsafeRawBufferPointer

    /// Far above any row of a release.
    static let lineBytesMax = 1_024 * 1_024
    /// Releases nest four folders deep. The limit also ends a loop of symbolic links.
    private static let depthMax = 6

    let path: String
    /// Passes the content on for as long as the visitor returns true.
    let read: ((Bytes) throws -> Bool) throws -> Void

    /// In lower case.
    var name: String { path.split(separator: "/").last?.lowercased() ?? "" }

    /// A file, or all files below a folder. Hidden ones are left out.
    static func all(at path: String, depth: Int = depthMax) throws -> [ReleaseFile] {
        var status = stat()
        guard stat(path, &status) == 0 else { return [] }
        if status.st_mode & S_IFMT == S_IFREG {
            return [
                ReleaseFile(path: path) { visit in _ = try mapped(path).withUnsafeBytes(visit) }
            ]
        }
        guard status.st_mode & S_IFMT == S_IFDIR, depth > 0 else { return [] }
        return try FileSystem.names(in: path).filter { !$0.hasPrefix(".") }.flatMap {
            try all(at: "\(path)/\($0)", depth: depth - 1)
        }
    }

    static func mapped(_ path: String) throws -> Data {
        do { return try Data(contentsOf: URL(filePath: path), options: .alwaysMapped) } catch {
            throw CommandFailure.usage("cannot read \(path)", hint: "check its permissions")
        }
    }

    func prefix(_ count: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        try read { piece in
            bytes += piece.prefix(count - bytes.count)
            return bytes.count < count
        }
        return bytes
    }

    /// Enough of its start to recognise the format.
    func head() throws -> String { String(decoding: try prefix(4_096), as: UTF8.self) }

    /// Visits the lines that are not empty, without line ends or a byte order mark.
    func lines(_ visit: (Bytes) throws -> Void) throws {
        var rest = [UInt8]()
        var number = 1
        let start = try head().utf8
        if start.prefix(16).contains(0) { throw failure("it is UTF-16 or binary, not UTF-8 text") }
        let lineEnd: UInt8 = start.contains(0x0d) && !start.contains(0x0a) ? 0x0d : 0x0a
        func emit() throws {
            if number == 1, rest.starts(with: ByteOrderMark.utf8) { rest.removeFirst(3) }
            while rest.last == 0x0d { rest.removeLast() }
            if !rest.isEmpty { try rest.withUnsafeBytes(visit) }
            rest.removeAll(keepingCapacity: true)
            number += 1
        }
        do {
            try read { piece in
                var at = 0
                while at < piece.count {
                    let end = piece.offset(of: lineEnd, from: at)
                    guard rest.count + end - at <= Self.lineBytesMax else {
                        throw RowError("it is longer than \(Self.lineBytesMax) bytes")
                    }
                    rest += Bytes(rebasing: piece[at..<end])
                    if end < piece.count { try emit() }
                    at = end + 1
                }
                return true
            }
            try emit()
        } catch let error as RowError {
            throw failure("line \(number): \(error.message)")
        }
    }

    /// Visits the rows of a table without quoting, each of which has at least `columns` cells.
    func rows(separator: Unicode.Scalar, columns: Int, _ visit: ([Bytes]) throws -> Void) throws {
        var cells: [Bytes] = []
        try lines { line in
            cells.removeAll(keepingCapacity: true)
            var at = 0
            while at <= line.count {
                let end = line.offset(of: UInt8(ascii: separator), from: at)
                cells.append(Bytes(rebasing: line[at..<end]))
                at = end + 1
            }
            guard cells.count >= columns else { throw RowError(cells.count, of: columns) }
            try visit(cells)
        }
    }

    func failure(_ message: String) -> CommandFailure {
        .usage("\(path): \(message)", hint: "nothing was imported; use the release as downloaded")
    }
}

/// A fault in the line that is being read.
struct RowError: Error {
    let message: String

    init(_ message: String) { self.message = message }

    init(_ count: Int, of columns: Int) { message = "expected \(columns) columns, found \(count)" }
}

extension UnsafeRawBufferPointer {
    /// The offset of the next such byte, or of the end.
    fileprivate func offset(of byte: UInt8, from start: Int) -> Int {
        guard let base = baseAddress, let found = memchr(base + start, Int32(byte), count - start)
        else { return count }
        return UnsafeRawPointer(found) - base
    }

    func equals(_ text: String) -> Bool { elementsEqual(text.utf8) }

    /// For a message.
    var quoted: String { "\"\(String(decoding: prefix(40), as: UTF8.self))\"" }

    func text() throws -> String {
        guard let text = String(validating: self, as: UTF8.self) else {
            throw RowError("the text is not UTF-8")
        }
        return text.trimmed
    }

    func number() throws -> Int {
        guard !isEmpty else { throw RowError("an identifier is missing") }
        guard (1...18).contains(count), allSatisfy(Words.isDigit) else {
            throw RowError("\(quoted) is not a number in plain digits")
        }
        return reduce(0) { $0 * 10 + Int($1 - 0x30) }
    }
}

extension String {
    var trimmed: String {
        var text = drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}
