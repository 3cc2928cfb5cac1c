/// Reads the LOINC table (Loinc.csv or LoincTableCore.csv), AnswerList.csv and Part.csv.
enum LOINC {
    private static let nameColumns = [
        "LONG_COMMON_NAME", "SHORTNAME", "DISPLAYNAME", "CONSUMER_NAME", "COMPONENT",
    ]

    static func recognises(_ head: String) -> Bool { head.uppercased().contains("LOINC_NUM") }

    static func read(_ file: ReleaseFile, answers: ReleaseFile? = nil, parts: ReleaseFile? = nil)
        throws -> TermRelease
    {
        let version = file.path.firstMatch(of: /(?i)loinc[_-]([0-9]\.[0-9]+)/).map { String($0.1) }
        var release = TermRelease(.loinc, version: version)
        try Table.read(file, columns: ["LOINC_NUM", "LONG_COMMON_NAME"]) { row in
            if row["STATUS"] == nil {
                release.warning = "the column STATUS is missing, so deprecated codes are offered"
            }
            var term = try entry(row, "LOINC_NUM", prefix: "", names: nameColumns)
            guard !term.names.isEmpty else { throw RowError("\(term.code) has no name") }
            if row["STATUS"]?.uppercased() != "DISCOURAGED" { term.kinds = [.test] }
            release.add(term)
        }
        // An answer has a row in each list that offers it.
        var others: [String: TermEntry] = [:]
        var lists: [String?: [(place: Int, answer: TermEntry)]] = [:]
        for case (let table?, let column, let prefix, let names) in [
            (answers, "ANSWERLISTID", "LL", ["ANSWERLISTNAME"]),
            (answers, "ANSWERSTRINGID", "LA", ["DISPLAYTEXT"]),
            (parts, "PARTNUMBER", "LP", ["PARTNAME", "PARTDISPLAYNAME"]),
        ] {
            try Table.read(table, columns: [column, names[0]]) { row in
                guard row[column] != "" else { return }
                let next = try entry(row, column, prefix: prefix, names: names)
                others[next.code, default: next].names += next.names
                // An external list's rows are only examples.
                guard prefix == "LA", row["EXTDEFINEDYN"] != "Y" else { return }
                let place = row["SEQUENCENUMBER"].flatMap { Int($0) } ?? .max
                lists[row["ANSWERLISTID"], default: []].append((place, next))
            }
        }
        for var other in others.values.sorted(by: { $0.code < $1.code }) {
            if other.names.isEmpty { other.names = [other.code] }
            other.answers = lists[other.code, default: []].sorted { $0.place < $1.place }
                .map { ($0.answer.code, $0.answer.display) }
            release.add(other)
        }
        return release
    }

    /// The letters before a code's number, such as `LA`; `nil` for what is not a LOINC code.
    static func prefix(of code: String) -> String? {
        let letters = code.prefix(while: \.isUppercase)
        let parts = code.dropFirst(letters.count)
            .split(separator: "-", omittingEmptySubsequences: false)
        return parts.count == 2 && parts[1].count == 1 && parts.allSatisfy { UInt($0) != nil }
            ? String(letters) : nil
    }

    private static func entry(_ row: Table, _ column: String, prefix: String, names: [String])
        throws -> TermEntry
    {
        let code = row[column] ?? ""
        // Spreadsheets turn codes such as 2823-3 into dates.
        guard Self.prefix(of: code) == prefix else {
            throw RowError("\"\(code.prefix(40))\" is not a LOINC code")
        }
        return TermEntry(
            code: code, isActive: row["STATUS"]?.uppercased() != "DEPRECATED",
            names: names.compactMap { row[$0] }.filter { !$0.isEmpty })
    }
}

/// A CSV file, at one of its rows. Column names are in upper case.
private struct Table {
    private let required: [String]
    private var header: [String] = []
    private var separator: UInt8?
    /// The row so far: a quoted cell may span lines.
    private var cells: [String] = []
    private var cell: [UInt8] = []
    private var isQuoted = false

    private init(_ required: [String]) { self.required = required }

    static func read(_ file: ReleaseFile, columns: [String], _ visit: (Table) throws -> Void) throws
    {
        var table = Table(columns)
        try file.lines { try table.add($0, visit) }
        guard !table.isQuoted else { throw file.failure("it ends inside a quoted cell") }
        guard !table.header.isEmpty else {
            throw file.failure("the column \(columns[0]) is missing")
        }
    }

    subscript(column: String) -> String? { header.firstIndex(of: column).map { cells[$0] } }

    private mutating func add(_ line: ReleaseFile.Bytes, _ visit: (Table) throws -> Void) throws {
        if separator == nil {
            guard try line.text().uppercased().contains(required[0]) else { return }
            separator = line.first(where: ",;\t|".utf8.contains)
        }
        let quote = UInt8(ascii: "\"")
        var wasClosed = false
        for byte in line {
            if byte == quote, isQuoted || wasClosed || cell.allSatisfy({ $0 == 0x20 }) {
                if wasClosed { cell.append(quote) }
                wasClosed = isQuoted
                isQuoted = !isQuoted
                continue
            }
            wasClosed = false
            if byte == separator, !isQuoted { try endCell() } else { cell.append(byte) }
        }
        guard cell.count <= ReleaseFile.lineBytesMax else {
            throw RowError("a quotation mark is not closed")
        }
        guard !isQuoted else { return cell.append(0x20) }
        try endCell()
        if cells.contains(where: { !$0.isEmpty }) { try endRow(visit) }
        cells = []
    }

    private mutating func endCell() throws {
        cells.append(try cell.withUnsafeBytes { try $0.text() })
        cell.removeAll(keepingCapacity: true)
    }

    private mutating func endRow(_ visit: (Table) throws -> Void) throws {
        guard !header.isEmpty else {
            header = cells.map { $0.uppercased() }
            for column in required where !header.contains(column) {
                throw RowError("the column \(column) is missing")
            }
            return
        }
        guard cells.count == header.count else { throw RowError(cells.count, of: header.count) }
        try visit(self)
    }
}
