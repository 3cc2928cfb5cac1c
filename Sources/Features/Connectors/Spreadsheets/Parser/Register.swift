import FHIR

/// What the user, or the file as a whole, says about how to read a register.
package struct RegisterOptions: Sendable {
    /// Fields by header: a `RegisterField`, `loinc:CODE[:UNIT]` or `ignore`.
    package var columns: [String: String] = [:]
    package var separator: UInt8?
    package var dateOrder: DateOrder?
    /// A point or a comma.
    package var decimalMark: UInt8?

    package init() {}
}

/// A CSV file of patients or observations.
package struct Register: Sendable {
    package let header: Row
    package let rows: [Row]
    /// With what the file shows, so that each row reads the same by itself.
    package private(set) var options: RegisterOptions
    private(set) var columns: Columns

    private static let separators = Array(",;\t|".utf8)

    /// Whether the beginning of a file has the header of a register.
    package static func recognises(_ head: [UInt8]) -> Bool {
        let text = SavedText.utf8(head, isWhole: false)
        // Markup and JSON can have a line that looks like a header.
        guard !"<{".utf8.contains(text.first ?? 0), let found = try? locate(text, RegisterOptions())
        else { return false }
        return found.columns.namesPatient
            && (found.columns.listsPatients || found.columns.hasObservations)
    }

    /// Finds the header and the rows, and settles the order of dates and the decimal mark.
    package init(_ file: [UInt8], _ options: RegisterOptions) throws(RegisterError) {
        let text = SavedText.utf8(file)
        guard var found = try Self.locate(text, options) else {
            throw RegisterError(
                "no row names the columns of a register",
                hint: "map at least two columns with --column HEADER=FIELD")
        }
        (header, columns, self.options) = (found.header, found.columns, options)
        self.options.separator = found.separator
        var rows: [Row] = []
        while let row = try found.reader.next() {
            // Printed lists repeat the header on each page.
            if row.cells != found.header.cells { rows.append(row) }
            guard rows.count <= RegisterLimits.rowsMax else {
                throw RegisterError(
                    "the file has more than \(RegisterLimits.rowsMax) rows", hint: "split the file")
            }
        }
        self.rows = rows
        try checkColumns()
        if options.dateOrder == nil { self.options.dateOrder = try dateOrder() }
        if options.decimalMark == nil { self.options.decimalMark = try decimalMark() }
    }

    /// Whether rows say whom they are about.
    package var namesPatient: Bool { columns.namesPatient }
    /// Whether rows have measurements or results.
    package var hasObservations: Bool { columns.hasObservations }
    /// The headers of the columns that nothing reads.
    package var unreadColumns: [String] { columns.unread.map { columns.headers[$0] } }

    private typealias Found = (separator: UInt8, reader: CSVReader, header: Row, columns: Columns)

    /// The row near the top, and the separator, with which most columns have a meaning.
    private static func locate(_ text: [UInt8], _ options: RegisterOptions) throws(RegisterError)
        -> Found?
    {
        let mapping = options.foldedColumns
        let line = text.prefix(8).filter { $0 != UInt8(ascii: "\"") }
        let stated = line.starts(with: "sep=".utf8) ? line.dropFirst(4).first : nil
        var best: Found?
        for separator in (options.separator ?? stated).map({ [$0] }) ?? separators {
            var reader = CSVReader(text, separator: separator)
            for _ in 0...RegisterLimits.titleRowsMax {
                guard let row = try? reader.next() else { break }
                let columns = try Columns(row.cells, mapping)
                guard columns.count > best?.columns.count ?? 1 else { continue }
                best = (separator, reader, row, columns)
            }
        }
        return best
    }

    private mutating func checkColumns() throws(RegisterError) {
        if let clash = columns.clash { throw clash }
        let headers = Set(header.cells.map { SheetText.folded($0) })
        for name in options.columns.keys.sorted() where !headers.contains(SheetText.folded(name)) {
            throw RegisterError(
                "the header in row \(header.number) has no column \"\(name)\"",
                hint: "check --column")
        }
        if let column = columns.fields[.sex],
            Set(cells(in: [column]).map { SheetText.folded($0.text) }).isSuperset(of: ["h", "m"])
        {
            throw RegisterError(
                "column \(column + 1) (\(header.cells[column])) has H and M, so M may mean mujer",
                hint: "write the words in full")
        }
        // A column "Patient" holds numbers in some registers, and names in others.
        if let column = columns.fields[.identifier], options.foldedColumns["patient"] == nil,
            SheetText.folded(header.cells[column]) == "patient"
        {
            let isName =
                !columns.hasName
                && !cells(in: [column]).contains { $0.text.contains(where: \.isNumber) }
            options.columns[header.cells[column]] = isName ? "name" : "identifier"
            columns = try Columns(header.cells, options.foldedColumns)
        }
    }

    private typealias Cell = (row: Int, column: Int, text: String)

    private func cells(in columns: [Int]) -> [Cell] {
        rows.flatMap { row in
            columns.filter(row.cells.indices.contains).map { (row.number, $0, row.cells[$0]) }
        }
    }

    /// "row 4, column 3 (Born)".
    func place(row: Int, column: Int) -> String {
        "row \(row), column \(column + 1) (\(header.cells[column]))"
    }

    private func dateOrder() throws(RegisterError) -> DateOrder? {
        let dates = cells(in: [.birthDate, .deathDate, .date].compactMap { columns.fields[$0] })
            .compactMap { cell in SheetDate(cell.text).map { (cell: cell, date: $0) } }
        let shown = Set(dates.compactMap(\.date.order))
        guard shown.count != 1, let open = dates.first(where: \.date.isAmbiguous) else {
            return shown.count == 1 ? shown.first : nil
        }
        let days = open.date.readings.map(\.order).compactMap { $0?.rawValue }
        throw RegisterError(
            "\(place(row: open.cell.row, column: open.cell.column)): the date \(open.cell.text) is "
                + "ambiguous" + (shown.isEmpty ? "" : ", and other rows use different formats"),
            hint: "give the order of day, month and year: --date-format "
                + days.joined(separator: " or "))
    }

    private func decimalMark() throws(RegisterError) -> UInt8? {
        let values = (columns.fields[.value].map { [$0] } ?? []) + columns.measures.map(\.column)
        let numbers = cells(in: values).compactMap { cell in
            SheetNumber(cell.text).map { (cell: cell, number: $0) }
        }
        let shown = Set(numbers.compactMap(\.number.decimalMark))
        if shown.count == 1 { return shown.first }
        // Programs that separate cells by commas write decimal points.
        let isPlain = shown.isEmpty && options.separator == SheetNumber.comma
        let open = numbers.first {
            $0.number.isAmbiguous && (!isPlain || $0.cell.text.contains(","))
        }
        guard let open else { return nil }
        throw RegisterError(
            "\(place(row: open.cell.row, column: open.cell.column)): the number \(open.cell.text) "
                + "is ambiguous", hint: "give the decimal mark: --decimal point or --decimal comma")
    }
}

extension RegisterOptions {
    fileprivate var foldedColumns: [String: String] {
        Dictionary(columns.map { (SheetText.folded($0.key), $0.value) }) { min($0, $1) }
    }
}
