/// Cuts a multipart body (RFC 2046 section 5.1) into parts as it arrives. It also accepts lines
/// that end in LF alone.
package struct MultipartReader: Sendable {
    /// One part.
    package struct Part: Equatable, Sendable {
        /// By name in lower case.
        package let headers: [String: String]
        package let bytes: [UInt8]

        package var contentType: String? { headers["content-type"] }
    }

    private enum Place { case preamble, parts, epilogue }

    private let delimiter: [UInt8]
    /// How far the search may advance, by the last byte that it compared (Horspool).
    private var shifts: [Int]
    /// A delimiter includes the line break before it, which the first one may lack.
    private var buffer: [UInt8] = [0x0a]
    private var searched = 0
    private var place = Place.preamble

    /// - Throws: `DICOMError` for an empty or overlong boundary.
    package init(boundary: String) throws {
        // RFC 2046 allows 70 characters, but Orthanc sends 73.
        guard (1...200).contains(boundary.utf8.count) else {
            throw DICOMError("the multipart boundary must have 1 to 200 characters")
        }
        delimiter = Array("\n--\(boundary)".utf8)
        shifts = Array(repeating: delimiter.count, count: 256)
        for (offset, byte) in delimiter.dropLast().enumerated() {
            shifts[Int(byte)] = delimiter.count - 1 - offset
        }
    }

    /// The bytes that it holds of an incomplete part.
    package var heldBytes: Int { buffer.count }

    /// Takes the next bytes of the body, and returns the parts that they complete.
    package mutating func read(_ piece: [UInt8]) throws -> [Part] {
        guard place != .epilogue else { return [] }
        buffer += piece
        var parts = [Part]()
        var start = 0
        while place != .epilogue, let found = nextDelimiter() {
            if place == .parts {
                let (headers, content) = try Self.part(buffer[start..<found])
                parts.append(Part(headers: headers, bytes: Array(content)))
            }
            start = found + delimiter.count
            place = buffer[start] == UInt8(ascii: "-") ? .epilogue : .parts
            searched = start
        }
        buffer.removeFirst(start)
        searched -= start
        guard buffer.count <= DICOMLimits.instanceBytesMax + DICOMLimits.partHeaderBytesMax else {
            throw DICOMError("a part exceeds \(DICOMLimits.instanceBytesMax >> 20) MiB")
        }
        return parts
    }

    /// Takes what has arrived of an incomplete part's content. `read` then gives only the rest.
    package mutating func drain() throws -> [UInt8] {
        guard place == .parts, searched > DICOMLimits.partHeaderBytesMax else { return [] }
        let content = try Self.part(buffer[..<searched]).content
        buffer.removeSubrange(content.indices)
        searched -= content.count
        return Array(content)
    }

    /// Checks that the body was complete.
    package func finish() throws {
        switch place {
        case .preamble: throw DICOMError("the body does not contain the multipart boundary")
        case .parts: throw DICOMError("the multipart body ends without its closing boundary")
        case .epilogue: return
        }
    }

    private mutating func nextDelimiter() -> Int? {
        let length = delimiter.count
        while searched + length + 2 <= buffer.count {
            let end = searched + length
            if buffer[searched] == 0x0a, buffer[searched..<end].elementsEqual(delimiter),
                [0x0d, 0x0a, 0x20, 0x09].contains(buffer[end])
                    || buffer[end...].starts(with: "--".utf8)
            {
                return searched
            }
            searched += shifts[Int(buffer[end - 1])]
        }
        return nil
    }

    /// - Parameter bytes: from the end of one boundary to the LF before the next.
    private static func part(_ bytes: ArraySlice<UInt8>) throws -> (
        headers: [String: String], content: ArraySlice<UInt8>
    ) {
        var start = bytes.startIndex
        var name = ""
        var headers = [String: String]()
        let head = bytes.prefix(DICOMLimits.partHeaderBytesMax)
        while let end = head[start...].firstIndex(of: 0x0a) {
            let hasCR = end > start && bytes[end - 1] == 0x0d
            let line = bytes[start..<(hasCR ? end - 1 : end)]
            if line.isEmpty, start > bytes.startIndex {
                let content = bytes[(end + 1)...]
                let lineBreak = hasCR && content.last == 0x0d ? 1 : 0
                return (headers, content.dropLast(lineBreak))
            }
            if line.first == 0x20 || line.first == 0x09 {
                headers[name]? += String(decoding: line.trimmed, as: UTF8.self)
            } else if let colon = line.firstIndex(of: UInt8(ascii: ":")) {
                name = String(decoding: line[..<colon], as: UTF8.self).lowercased()
                headers[name] = String(decoding: line[(colon + 1)...].trimmed, as: UTF8.self)
            }
            start = end + 1
        }
        // It has no content, so whoever reads it refuses this part alone.
        guard bytes.count > head.count else { return (headers, []) }
        throw DICOMError("a part's header exceeds \(DICOMLimits.partHeaderBytesMax) bytes")
    }
}

/// Frames the parts of a `multipart/related` body (RFC 2387).
package struct MultipartWriter: Sendable {
    private let boundary: String

    /// - Parameter boundary: must not occur in any part.
    package init(boundary: String) { self.boundary = boundary }

    /// The `Content-Type` of a body with parts of this media type.
    package func contentType(parts: String) -> String {
        "multipart/related; type=\"\(parts)\"; boundary=\(boundary)"
    }

    /// What precedes a part.
    package func head(_ contentType: String) -> [UInt8] {
        Array("--\(boundary)\r\nContent-Type: \(contentType)\r\n\r\n".utf8)
    }

    /// What precedes a part that others name by its `Content-ID`.
    package func head(_ contentType: String, id: String) -> [UInt8] {
        head("\(contentType)\r\nContent-Transfer-Encoding: binary\r\nContent-ID: <\(id)>")
    }

    /// What follows a part.
    package var tail: [UInt8] { [0x0d, 0x0a] }
    /// What follows the last part's tail.
    package var end: [UInt8] { Array("--\(boundary)--\r\n".utf8) }

    /// A whole body.
    package func body(_ parts: [[UInt8]], contentType: String) -> [UInt8] {
        var body: [UInt8] = []
        for part in parts { for piece in [head(contentType), part, tail] { body += piece } }
        return body + end
    }
}
