/// Reads the LOINC table: Loinc.csv or LoincTableCore.csv.
struct LOINC {
    private static let nameColumns = [
        "LONG_COMMON_NAME", "SHORTNAME", "DISPLAYNAME", "CONSUMER_NAME", "COMPONENT",
    ]

    private var release: TermRelease
    private var header: [String] = []
    private var separator: UInt8?
    /// The row so far: a quoted cell may span lines.
    private var cells: [String] = []
    private var cell: [UInt8] = []
    private var isQuoted = false

    private init(version: String?) { release = TermRelease(.loinc, version: version) }

    static func recognises(_ head: String) -> Bool { head.uppercased().contains("LOINC_NUM") }

    static func read(_ file: ReleaseFile) throws -> TermRelease {
        var reader = LOINC(
            version: file.path.firstMatch(of: /(?i)loinc[_-]([0-9]\.[0-9]+)/).map { String($0.1) })
        try file.lines { try reader.add($0) }
        guard !reader.isQuoted else { throw file.failure("it ends inside a quoted cell") }
        return reader.release
    }

    private mutating func add(_ line: ReleaseFile.Bytes) throws {
        if separator == nil {
            guard Self.recognises(try line.text()) else { return }
            separator = line.first(where: ",;\t|".utf8.contains)
        }
        let quote = UInt8(ascii: "\"")
        var wasClosed = false
        for byte in line {
            if byte == quote, isQuoted || wasClosed || cell.allSatisfy({ $0 == 0x20 }) {
                if wasClosed { cell.append(quote) }
                (wasClosed, isQuoted) = (isQuoted, !isQuoted)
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
        if cells.contains(where: { !$0.isEmpty }) { try endRow() }
        cells = []
    }

    private mutating func endCell() throws {
        cells.append(try cell.withUnsafeBytes { try $0.text() })
        cell.removeAll(keepingCapacity: true)
    }

    private func value(_ column: String) -> String {
        header.firstIndex(of: column).map { cells[$0] } ?? ""
    }

    private mutating func endRow() throws {
        guard !header.isEmpty else {
            header = cells.map { $0.uppercased() }
            for column in ["LOINC_NUM", "LONG_COMMON_NAME"] where !header.contains(column) {
                throw RowError("the column \(column) is missing")
            }
            if !header.contains("STATUS") {
                release.warning = "the column STATUS is missing, so deprecated codes are offered"
            }
            return
        }
        guard cells.count == header.count else { throw RowError(cells.count, of: header.count) }
        let code = value("LOINC_NUM")
        let parts = code.split(separator: "-", omittingEmptySubsequences: false)
        // Spreadsheets turn codes such as 2823-3 into dates.
        guard parts.count == 2, parts[1].count == 1, parts.allSatisfy({ UInt($0) != nil }) else {
            throw RowError("\"\(code.prefix(40))\" is not a LOINC code")
        }
        let names = Self.nameColumns.map(value).filter { !$0.isEmpty }
        guard !names.isEmpty else { throw RowError("\(code) has no name") }
        let status = value("STATUS").uppercased()
        release.add(
            TermEntry(
                code: code, isActive: status != "DEPRECATED",
                kinds: status == "DISCOURAGED" ? [] : [.test], names: names))
    }
}
