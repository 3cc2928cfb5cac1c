import CairnKit

/// The formats of a table.
package enum TableFormat: String, Sendable, CaseIterable {
    /// RFC 4180 with line feeds, in UTF-8.
    case csv
    /// An object for each row, on a line of its own.
    case ndjson
    /// An array of those objects.
    case json

    /// Its `Content-Type`, without parameters.
    package var mediaType: String {
        switch self {
        case .csv: "text/csv"
        case .ndjson: "application/x-ndjson"
        case .json: "application/json"
        }
    }
}

/// Writes rows as text. To stream a table, `take` the bytes now and then.
package struct TableWriter: Sendable {
    private let format: TableFormat
    /// What precedes each value of a JSON row, such as `,"name":`.
    private let prefixes: [[UInt8]]
    private var bytes: [UInt8] = []
    /// The rows written so far.
    package private(set) var rowCount = 0

    /// - Parameters:
    ///   - columns: as in `ViewDefinition.columns`, which need no quoting.
    ///   - hasHeader: whether CSV starts with their names.
    package init(columns: [String], format: TableFormat, hasHeader: Bool = true) {
        self.format = format
        prefixes = columns.enumerated().map { Array("\($0 == 0 ? "{" : ",")\"\($1)\":".utf8) }
        if format == .csv, hasHeader { bytes += (columns.joined(separator: ",") + "\n").utf8 }
        if format == .json { bytes += "[".utf8 }
    }

    /// The size of what `take` would give.
    package var pendingBytes: Int { bytes.count }

    /// Gives what was written since the last call.
    package mutating func take() -> [UInt8] {
        defer { bytes = [] }
        return bytes
    }

    /// Ends the table, and gives the rest of it.
    package mutating func finish() -> [UInt8] {
        if format == .json { bytes += (rowCount == 0 ? "]\n" : "\n]\n").utf8 }
        return take()
    }

    /// An empty writer for further rows of this table, which `append(part:)` takes.
    package var part: TableWriter {
        var part = self
        part.bytes = []
        part.rowCount = 0
        return part
    }

    /// Adds all rows of a `part`.
    package mutating func append(part: TableWriter) {
        if format == .json, rowCount > 0, part.rowCount > 0 { bytes.append(UInt8(ascii: ",")) }
        bytes += part.bytes
        rowCount += part.rowCount
    }

    /// Writes all the rows that `body` appends, or none if it throws.
    mutating func atomically(_ body: (inout TableWriter) throws -> Void) rethrows {
        let before = (bytes: bytes.count, rows: rowCount)
        do { try body(&self) } catch {
            bytes.removeLast(bytes.count - before.bytes)
            rowCount = before.rows
            throw error
        }
    }

    /// - Throws: `ViewError` once more than 32 MiB are pending.
    package mutating func append(_ row: [ViewCell]) throws(ViewError) {
        if format == .json { bytes += (rowCount == 0 ? "\n" : ",\n").utf8 }
        for (index, cell) in row.enumerated() {
            if format == .csv {
                if index > 0 { bytes.append(UInt8(ascii: ",")) }
                try appendCSV(cell)
            } else {
                bytes += prefixes[index]
                try Self.appendJSON(cell, to: &bytes)
            }
            try Self.requireRoom(bytes)
        }
        if format != .csv { bytes.append(UInt8(ascii: "}")) }
        // Readers skip an empty line, and would lose the row.
        if format == .csv, row.count == 1, case .null = row[0] { bytes += "\"\"".utf8 }
        if format != .json { bytes.append(0x0a) }
        rowCount += 1
    }

    private static func requireRoom(_ bytes: [UInt8]) throws(ViewError) {
        guard bytes.count > ViewLimits.outputBytesMax else { return }
        throw ViewError("", "the output exceeds \(ViewLimits.outputBytesMax >> 20) MiB")
    }

    // MARK: CSV

    /// Collections and complex elements are written as JSON.
    private mutating func appendCSV(_ cell: ViewCell) throws(ViewError) {
        switch cell {
        case .null: return
        case .value(.node(let node)):
            guard let json = node.json, json.kind != .object, json.kind != .array else { break }
            guard json.kind == .string else { return bytes.append(contentsOf: json.rawBytes) }
            return json.utf8.withUnsafeBufferPointer { CSVText.append($0, to: &bytes) }
        case .value(let value):
            // A computed number is safe as text, too: `CSVText` leaves it as it is.
            guard var text = value.text else { break }
            return text.withUTF8 { CSVText.append($0, to: &bytes) }
        case .collection: break
        }
        var json: [UInt8] = []
        try Self.appendJSON(cell, to: &json)
        json.withUnsafeBufferPointer { CSVText.append($0, to: &bytes) }
    }

    // MARK: JSON

    private static func appendJSON(_ cell: ViewCell, to bytes: inout [UInt8]) throws(ViewError) {
        switch cell {
        case .null: bytes += "null".utf8
        case .value(let value): appendJSON(value, to: &bytes)
        case .collection(let values):
            bytes.append(UInt8(ascii: "["))
            for (index, value) in values.enumerated() {
                if index > 0 { bytes.append(UInt8(ascii: ",")) }
                appendJSON(value, to: &bytes)
                try requireRoom(bytes)
            }
            bytes.append(UInt8(ascii: "]"))
        }
    }

    private static func appendJSON(_ value: FHIRPathValue, to bytes: inout [UInt8]) {
        if let json = value.node?.json { return appendCompact(json, to: &bytes) }
        var writer = JSONWriter(capacityBytes: 64)
        value.write(to: &writer)
        bytes += writer.bytes
    }

    /// Without the line breaks and indentation of the source.
    private static func appendCompact(_ json: JSONView, to bytes: inout [UInt8]) {
        guard json.kind == .object || json.kind == .array else { return bytes += json.rawBytes }
        let children: [(key: JSONView?, value: JSONView)] =
            json.members.map { ($0.key, $0.value) } + json.elements.map { (nil, $0) }
        bytes += json.rawBytes.prefix(1)
        for (index, child) in children.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            if let key = child.key {
                bytes += key.rawBytes
                bytes.append(UInt8(ascii: ":"))
            }
            appendCompact(child.value, to: &bytes)
        }
        bytes += json.rawBytes.suffix(1)
    }
}
