import FHIR
import FHIRXML

/// What the user, or the file as a whole, says about how to read a register.
package struct RegisterOptions: Sendable {
    /// Fields by header or position (`#3`): a `RegisterField`, `loinc:CODE[:UNIT]` or `ignore`.
    package var columns: [String: String] = [:]
    /// The number of the row with the headers.
    package var headerRow: Int?
    /// Whether it is from a workbook that counts its days from 1904.
    package var isFrom1904 = false
    package var separator: UInt8?
    package var dateOrder: DateOrder?
    /// A point or a comma.
    package var decimalMark: UInt8?
    /// Whether the row below the header holds units; `nil` to tell by its cells.
    package var hasUnitsRow: Bool?
    /// The columns, from 0, that the workbook hides.
    package var hiddenColumns: Set<Int> = []
    /// For a single row, the columns that were in question in its file. An empty cell in one of
    /// them may have a meaning too.
    package var askedColumns: Set<Int> = []

    package init() {}
}

/// A CSV file of patients or observations.
package struct Register: Sendable {
    package let header: Row
    package let rows: [Row]
    /// The options, completed with what was inferred from the file, so that each row reads the same
    /// on its own.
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
        try self.init(unchecked: file, options)
        try check(asFile: false)
    }

    /// Finds the header and the rows alone. Call `check` before reading a row.
    package init(unchecked file: [UInt8], _ options: RegisterOptions) throws(RegisterError) {
        let text = SavedText.utf8(file)
        guard var found = try Self.locate(text, options) else {
            throw RegisterError(
                "no row names the columns of a register",
                hint: "add a header, or give its number with --option header-row=N",
                option: "header-row")
        }
        var options = options
        options.separator = found.separator
        var rows: [Row] = []
        while let row = try found.reader.next() {
            // Printed lists repeat the header on each page.
            if row.cells != found.header.cells { rows.append(row) }
            guard rows.count <= RegisterLimits.rowsMax else {
                throw RegisterError(
                    "the file has more than \(RegisterLimits.rowsMax) rows", hint: "split the file")
            }
        }
        if let units = rows.first, options.hasUnitsRow ?? (rows.count > 1 && units.hasOnlyUnits) {
            // The header is stored with every row, so it must not take in a patient's row.
            guard units.cells.allSatisfy({ TypedNumber($0) == nil && SheetDate($0) == nil }) else {
                throw RegisterError(
                    "row \(units.number) has values, not units", option: "units-row")
            }
            header = found.header.adding(units: units, separator: found.separator)
            rows.removeAll { $0.cells == units.cells }
            options.mapByPosition(in: found.header.cells)
        } else {
            header = found.header
        }
        columns = try Columns(header.cells, options.foldedColumns)
        self.options = options
        self.rows = rows
    }

    /// Throws for the first ambiguity that the user must resolve, or else determines the order of
    /// dates and the decimal mark.
    ///
    /// - Parameter asFile: `false` for a row that was cut from a file which passed.
    package mutating func check(asFile: Bool) throws(RegisterError) {
        try checkColumns()
        if asFile { try requireOneTable() }
        let open = questions.map(\.column)
        guard open.isEmpty else {
            // Waiting rows are read one by one later, so they keep what only the whole file shows.
            // What it leaves ambiguous is asked then.
            options.dateOrder = options.dateOrder ?? (try? dateOrder(including: open))
            options.decimalMark = options.decimalMark ?? (try? decimalMark(including: open))
            return
        }
        if options.dateOrder == nil { options.dateOrder = try dateOrder(including: []) }
        if options.decimalMark == nil { options.decimalMark = try decimalMark(including: []) }
    }

    /// Maps the columns and fields that the options leave open. Returns whether there were any.
    package mutating func assume(_ corrections: [Int: String]) throws(RegisterError) -> Bool {
        let open = corrections.filter { column, target in
            columns.isMapped.dropFirst(column).first == false
                && (target == "ignore" || !columns.targets.contains(target))
        }
        for (column, target) in open { options.columns["#\(column + 1)"] = target }
        columns = try Columns(header.cells, options.foldedColumns)
        return !open.isEmpty
    }

    /// The same with each other format that would change a row's meaning.
    package func otherReadings(of row: Row) -> [Register] {
        var dates = self
        dates.options.dateOrder = options.dateOrder == .mdy ? .dmy : .mdy
        var numbers = self
        numbers.options.decimalMark =
            options.decimalMark == TypedNumber.comma ? TypedNumber.point : TypedNumber.comma
        return (row.cells.contains { SheetDate($0)?.isAmbiguous == true } ? [dates] : [])
            + (row.cells.contains { TypedNumber($0)?.isAmbiguous == true } ? [numbers] : [])
    }

    /// What the mapping says, by column from 0.
    package var corrections: [Int: String] {
        Dictionary(uniqueKeysWithValues: zip(0..., columns.targets)).compactMapValues { $0 }
    }

    /// How each column is read, in the words of a mapping; `nil` if that is not certain.
    package var readings: [String?] {
        var readings = columns.targets
        for (field, column) in columns.fields { readings[column] = field.rawValue }
        for (column, measure) in columns.measures {
            readings[column] = "loinc:" + measure.loinc + (measure.unit.map { ":" + $0 } ?? "")
        }
        for question in questions { readings[question.column] = columns.targets[question.column] }
        return readings
    }

    /// Up to the last that is not empty.
    package var headers: [String] { columns.headers }
    /// Whether enough headers have a meaning to take it for a register.
    package var hasKnownColumns: Bool { columns.count > 1 || namesPatient }
    /// Whether rows say whom they are about.
    package var namesPatient: Bool { columns.namesPatient }
    /// Whether rows have measurements or results.
    package var hasObservations: Bool { columns.hasObservations }

    private typealias Found = (separator: UInt8, reader: CSVReader, header: Row, columns: Columns)

    /// The row near the top, and the separator, with which most columns have a meaning; or else
    /// the widest that has only words.
    private static func locate(_ text: [UInt8], _ options: RegisterOptions) throws(RegisterError)
        -> Found?
    {
        let mapping = options.foldedColumns.filter { $0.key.first != "#" }
        let line = text.prefix(8).filter { $0 != UInt8(ascii: "\"") }
        let stated = line.starts(with: "sep=".utf8) ? line.dropFirst(4).first : nil
        var best: Found?
        var most = (known: 0, filled: 1)
        for separator in (options.separator ?? stated).map({ [$0] }) ?? separators {
            var reader = CSVReader(text, separator: separator)
            for _ in 0...RegisterLimits.titleRowsMax {
                guard let row = try? reader.next() else { break }
                guard options.headerRow ?? row.number == row.number else { continue }
                let columns = try Columns(row.cells, mapping)
                let score =
                    columns.count > 1 ? (columns.count, 0) : (0, row.cells.count { !$0.isEmpty })
                // The header is stored with every row, so it must not be a patient's row.
                guard score > most,
                    columns.count > 1
                        || row.cells.allSatisfy({ TypedNumber($0) == nil && SheetDate($0) == nil })
                else { continue }
                most = score
                best = (separator, reader, row, columns)
            }
        }
        return best
    }

    private mutating func checkColumns() throws(RegisterError) {
        if let clash = columns.clash { throw clash }
        let headers = Set(zip(1..., headers).flatMap { ["#\($0)", SheetText.folded($1)] })
        for name in options.columns.keys.sorted() where !headers.contains(RegisterOptions.key(name))
        {
            throw RegisterError(
                "the header in row \(header.number) has no column \"\(name)\"",
                hint: "check --column", option: "column")
        }
        guard columns.count > 1 || namesPatient && !questions.isEmpty else {
            throw RegisterError(
                "the headers in row \(header.number) are not those of a register",
                hint: "map at least two columns with --column HEADER=FIELD")
        }
        if let column = columns.fields[.sex],
            Set(cells(in: [column]).map { SheetText.folded($0.text) }).isSuperset(of: ["h", "m"])
        {
            throw RegisterError(
                "column \(column + 1) (\(header.cells[column])) has H and M, so M may mean mujer",
                hint: "write the words in full")
        }
        // A column "Patient" holds numbers in some registers, and names in others.
        if let column = columns.fields[.identifier], !columns.isMapped[column],
            SheetText.folded(header.cells[column]) == "patient"
        {
            let isName =
                !columns.hasName
                && !cells(in: [column]).contains { $0.text.contains(where: \.isNumber) }
            options.columns[header.cells[column]] = isName ? "name" : "identifier"
            columns = try Columns(header.cells, options.foldedColumns)
        }
    }

    typealias Cell = (row: Int, column: Int, text: String)

    func cells(in columns: [Int]) -> [Cell] {
        rows.flatMap { row in
            columns.filter(row.cells.indices.contains).map { (row.number, $0, row.cells[$0]) }
        }
    }

    /// "row 4, column 3 (Born)".
    func place(row: Int, column: Int) -> String {
        "row \(row), column \(column + 1) (\(header.cells[column]))"
    }

    private func dateOrder(including others: [Int]) throws(RegisterError) -> DateOrder? {
        let known = [.birthDate, .deathDate, .date].compactMap { columns.fields[$0] }
        let dates = cells(in: known + others)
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
                + days.joined(separator: " or "), option: "date-format")
    }

    private func decimalMark(including others: [Int]) throws(RegisterError) -> UInt8? {
        let values = (columns.fields[.value].map { [$0] } ?? []) + columns.measures.map(\.column)
        let numbers = cells(in: values + others).compactMap { cell in
            TypedNumber(cell.text).map { (cell: cell, number: $0) }
        }
        let shown = Set(numbers.compactMap(\.number.decimalMark))
        // Programs that separate cells by commas write decimal points.
        let isPlain = shown.isEmpty && options.separator == TypedNumber.comma
        let mark = shown.count == 1 ? shown.first : isPlain ? TypedNumber.point : nil
        // The other mark may group thousands, or come from an instrument with other settings.
        // So may a comma in a file that separates its cells by commas.
        let isSure = mark != options.separator
        let open = numbers.first {
            $0.number.isAmbiguous && (!isSure || mark.map($0.cell.text.utf8.contains) != true)
        }
        guard let open else { return mark }
        throw RegisterError(
            "\(place(row: open.cell.row, column: open.cell.column)): the number \(open.cell.text) "
                + "is ambiguous", hint: "give the decimal mark: --decimal point or --decimal comma",
            option: "decimal")
    }
}

extension RegisterOptions {
    fileprivate var foldedColumns: [String: String] {
        Dictionary(columns.map { (Self.key($0.key), $0.value) }) { min($0, $1) }
    }

    /// Names the mapped columns by position, so that the mapping outlasts a change of the headers.
    fileprivate mutating func mapByPosition(in headers: [String]) {
        for (name, target) in columns {
            let places = headers.indices.filter { SheetText.folded(headers[$0]) == Self.key(name) }
            if !places.isEmpty { columns[name] = nil }
            for place in places { columns["#\(place + 1)"] = target }
        }
    }

    fileprivate static func key(_ name: String) -> String {
        name.first == "#" && Int(name.dropFirst()) != nil ? name : SheetText.folded(name)
    }
}
