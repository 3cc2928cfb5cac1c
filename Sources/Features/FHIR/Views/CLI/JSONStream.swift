import CairnKit

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Cuts a file of any size into JSON values, and holds one at a time. It only finds their ends;
/// `JSONDocument` checks each.
final class JSONStream {
    /// A place to come back to.
    struct Mark {
        fileprivate let offset: Int
        fileprivate let line: Int
    }

    /// What is read at once.
    private static let chunkBytes = 256 << 10

    private let name: String
    private let descriptor: CInt
    private let valueBytesMax: Int
    private var buffer: [UInt8] = []
    /// The next byte in `buffer`, and where `buffer` starts in the file.
    private var position = 0
    private var bufferOffset = 0
    /// The line of the next byte, and the one on which the last value started.
    private var line = 1
    private var valueLine = 1

    /// - Parameter path: `-` is standard input.
    init(path: String, valueBytesMax: Int) throws {
        name = path == "-" ? "standard input" : path
        self.valueBytesMax = valueBytesMax
        descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw unreadable() }
        while buffer.count < 2, try fill() {}
        if ByteOrderMark.isUTF16(buffer) {
            throw CommandFailure.usage("\(name) is UTF-16", hint: "save it as UTF-8")
        }
        if buffer.starts(with: [0x1f, 0x8b]) {
            throw CommandFailure.usage(
                "\(name) is compressed with gzip",
                hint: "use `gunzip -c FILE | cairn view run VIEW -`")
        }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// The file and the line of the last value.
    var place: String { "\(name), line \(valueLine)" }

    /// The bytes consumed so far.
    var offset: Int { bufferOffset + position }

    var mark: Mark { Mark(offset: offset, line: line) }

    /// What comes next, without consuming it; less than `count` only at the end of the file.
    func lookAhead(count: Int) throws -> ArraySlice<UInt8> {
        while buffer.count - position < count, try fill() {}
        return buffer[position...].prefix(count)
    }

    /// Consumes bytes that `lookAhead` gave, with so many line feeds among them.
    func advance(bytes: Int, lines: Int) {
        position += bytes
        line += lines
    }

    /// Fails for a pipe.
    func rewind(to mark: Mark) -> Bool {
        let end = bufferOffset + buffer.count
        guard lseek(descriptor, off_t(mark.offset - end), SEEK_CUR) >= 0 else { return false }
        buffer = []
        position = 0
        bufferOffset = mark.offset
        line = mark.line
        return true
    }

    /// The next byte after blanks and byte order marks, which joined files have in their middle.
    func peek() throws -> UInt8? {
        while try position < buffer.count || fill() {
            switch buffer[position] {
            case 0x0a: line += 1
            case 0x20, 0x09, 0x0d: break
            case 0xef:
                while buffer.count < position + 3, try fill() {}
                guard buffer[position...].starts(with: ByteOrderMark.utf8) else { return 0xef }
                position += 2
            case let byte: return byte
            }
            position += 1
        }
        return nil
    }

    /// Consumes a punctuation mark if it is next.
    func skip(_ mark: Unicode.Scalar) throws -> Bool {
        guard try peek() == UInt8(ascii: mark) else { return false }
        position += 1
        return true
    }

    func expect(_ mark: Unicode.Scalar) throws {
        guard try !skip(mark) else { return }
        let cause = try peek() == nil ? "; the file may be truncated" : ""
        throw Self.invalid("\(name): invalid JSON at line \(line): expected `\(mark)`\(cause)")
    }

    /// Has `item` consume each element or member, up to the closing bracket.
    func forEachItem(until end: Unicode.Scalar, _ item: () throws -> Void) throws {
        if try skip(end) { return }
        repeat { try item() } while try skip(",")
        try expect(end)
    }

    /// Parses the next value; nil, with nothing consumed, if it is larger than the limit.
    func value() throws -> JSONView? {
        _ = try peek()
        valueLine = line
        if let whole = wholeLine() { return whole }
        var scan = Scan()
        while !buffer.withUnsafeBufferPointer({ scan.findsEnd(in: $0, from: position) }),
            scan.length <= valueBytesMax, try fill()
        {}
        let bytes = Array(buffer[position...].prefix(min(scan.length, valueBytesMax)))
        do {
            // The size bounds the number of values.
            let root = try JSONDocument(parsing: bytes, limits: JSONLimits(nodes: .max)).root
            position += bytes.count
            line += scan.lines
            return root
        } catch {
            // A broken line of NDJSON may never close, but its error lies well before the cut.
            let longestToken = 16
            if scan.length > valueBytesMax, error.position >= bytes.count - longestToken {
                return nil
            }
            throw Self.invalid("\(name): \(error.description(linesAbove: line - 1))")
        }
    }

    /// A short line that is one object, as in NDJSON, needs no scan for its end.
    private func wholeLine() -> JSONView? {
        let lineBytesMax = min(valueBytesMax, 16 << 10)
        let line = buffer[position...].prefix(lineBytesMax).withUnsafeBytes { rest -> [UInt8] in
            guard let start = rest.baseAddress, let end = memchr(start, 0x0a, rest.count) else {
                return []
            }
            return Array(UnsafeRawBufferPointer(start: start, count: UnsafeRawPointer(end) - start))
        }
        guard line.last(where: { $0 != 0x0d }) == UInt8(ascii: "}"),
            let root = try? JSONDocument(parsing: line).root
        else { return nil }
        position += line.count
        return root
    }

    static func invalid(_ message: String) -> CommandFailure {
        .usage(message, hint: "use FHIR JSON: NDJSON, a Bundle or a resource")
    }

    /// Drops what was consumed and reads on; false at the end of the file.
    private func fill() throws -> Bool {
        buffer.removeFirst(position)
        bufferOffset += position
        position = 0
        var count = 0
        buffer += [UInt8](unsafeUninitializedCapacity: Self.chunkBytes) { chunk, initialized in
            repeat {
                count = read(descriptor, chunk.baseAddress, Self.chunkBytes)
            } while count < 0 && errno == EINTR
            initialized = max(0, count)
        }
        guard count >= 0 else { throw unreadable() }
        return count > 0
    }

    private func unreadable() -> CommandFailure {
        .usage(
            "\(name) cannot be read: \(String(cString: strerror(errno)))", hint: "check the path")
    }
}

/// The search for the end of a value, which goes on where more bytes arrive.
private struct Scan {
    private(set) var length = 0
    private(set) var lines = 0
    private var depth = 0
    private var isInString = false
    private var isEscaped = false

    mutating func findsEnd(in bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> Bool {
        var index = start + length
        defer { length = index - start }
        while index < bytes.count {
            let byte = bytes[index]
            index += 1
            if isEscaped {
                isEscaped = false
            } else if isInString {
                // No string has a line break: the parser will say so.
                if byte == 0x0a { return true }
                isEscaped = byte == UInt8(ascii: "\\")
                isInString = byte != UInt8(ascii: "\"")
                if !isInString, depth == 0 { return true }
            } else {
                switch byte {
                case UInt8(ascii: "\""): isInString = true
                case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
                case UInt8(ascii: "}") where depth > 0, UInt8(ascii: "]") where depth > 0:
                    depth -= 1
                    if depth == 0 { return true }
                case 0x0a where depth > 0: lines += 1
                case 0x0a, UInt8(ascii: ","), UInt8(ascii: "}"), UInt8(ascii: "]"):
                    guard depth == 0 else { break }
                    // It ends a number or a literal. Alone, it is for the parser to refuse.
                    if index > start + 1 { index -= 1 }
                    return true
                default: break
                }
            }
        }
        return false
    }
}
