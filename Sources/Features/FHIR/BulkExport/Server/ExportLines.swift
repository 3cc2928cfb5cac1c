import CairnKit

/// Makes the lines of an export's files: once to measure them, and again for each download.
struct ExportLines {
    /// Put before the relative URLs of attachments; empty when measuring.
    var base = ""

    func sizeBytes(of file: ExportFile) -> Int {
        file.sizeBytes + file.urls * (JSONValue.string(base).bytes.count - 2)
    }

    /// A resource's line, how many URLs in it have the base, and what it may refer to.
    func line(of stored: StoredVersion) throws
        -> (bytes: [UInt8], urls: Int, references: [String])
    {
        let json = try ResourceResponse.json(stored)
        let found = ReferenceFinder.references(in: try JSONDocument(parsing: json).root)
        var edits: [Edit] = []
        // References inside a stored Bundle point to its own entries.
        var references =
            stored.row.type == "Bundle" ? [] : found.filter { $0.kind == .reference }.map(\.text)
        for url in found where url.kind == .url {
            let file = Attachments.file(at: url.text)
            let path =
                file.map { "Binary/\($0.id)" + ($0.version.map { "/_history/" + $0 } ?? "") }
                ?? url.text
            guard case .relative = ReferenceTarget(path) else { continue }
            references.append(path)
            guard !url.text.contains(":"), !url.text.hasPrefix("//") else { continue }
            edits.append(
                Edit(
                    offset: url.range.lowerBound, deleted: url.range.count,
                    inserted: url.replacement("\(base)/\(path)")))
        }
        return (Self.line(try Edits.apply(edits, to: json)), edits.count, references)
    }

    static func deletion(of row: VersionRow) -> [UInt8] {
        line(JSONObject.transaction([.entry("DELETE", row.reference)]).bytes)
    }

    /// The lines of the first rows, of at least one, from the vault.
    func chunk(of rows: ArraySlice<VersionRow>, _ records: Records) async throws
        -> (bytes: [UInt8], rows: Int)
    {
        let page = Array(rows.prefix(ExportLimits.pageRows))
        await records.bring(page.filter { !$0.deleted })
        var bytes = [UInt8]()
        var count = 0
        for row in page where bytes.count < ExportLimits.chunkBytes {
            bytes +=
                row.deleted
                ? Self.deletion(of: row)
                : try line(of: await records.open(row, for: .decided, isDecided: true)).bytes
            count += 1
        }
        return (bytes, count)
    }

    /// Resources are stored as they were sent, with their line breaks and indentation.
    private static func line(_ json: [UInt8]) -> [UInt8] {
        var buffer: [UInt8] = []
        buffer.reserveCapacity(json.count + 1)
        var isInString = false
        var isEscaped = false
        for byte in json {
            if isEscaped {
                isEscaped = false
            } else if byte == UInt8(ascii: "\"") {
                isInString.toggle()
            } else if isInString {
                isEscaped = byte == UInt8(ascii: "\\")
            } else if byte <= UInt8(ascii: " ") {
                continue
            }
            buffer.append(byte)
        }
        buffer.append(UInt8(ascii: "\n"))
        return buffer
    }
}
