extension ReleaseFile {
    /// Visits the rows of an RF2 table with the cells of the named columns, in that order.
    func rf2Rows(_ columns: [String], _ visit: ([Bytes]) throws -> Void) throws {
        var places = [Int]()
        var width = 0
        var picked = [Bytes]()
        try rows(separator: "\t", columns: 1) { cells in
            guard cells.contains(where: { !$0.unpadded.isEmpty }) else { return }
            guard width > 0 else {
                places = try Self.places(of: columns, in: cells)
                width = cells.count
                while cells[width - 1].isEmpty { width -= 1 }
                return
            }
            guard cells.count >= width, cells[width...].allSatisfy(\.isEmpty) else {
                throw RowError(
                    "expected \(width) columns, found \(cells.count): "
                        + "a cell is missing, or has a tab or line break")
            }
            picked.removeAll(keepingCapacity: true)
            for place in places { picked.append(cells[place].unpadded) }
            // Files that were joined repeat the header.
            if !picked[0].equals(columns[0]) { try visit(picked) }
        }
        guard width > 0 else { throw failure("it is empty") }
    }

    private static func places(of columns: [String], in header: [Bytes]) throws -> [Int] {
        let names = try header.map { try $0.text().lowercased().filter { !" _".contains($0) } }
        guard names.contains(where: { $0.contains("effectivetime") }) else {
            throw RowError("expected RF2's header row (id, effectiveTime, …) and nothing above it")
        }
        if names.count == 1 {
            let separator = names[0].first(where: ",;|".contains) ?? " "
            throw RowError("the columns are separated by \"\(separator)\", but RF2 uses tabs")
        }
        if names[0].hasPrefix("\"") { throw RowError("the cells are quoted, but RF2's are not") }
        return try columns.map { column in
            guard let place = names.firstIndex(of: column.lowercased()) else {
                throw RowError("the column \(column) is missing")
            }
            return place
        }
    }
}

extension UnsafeRawBufferPointer {
    fileprivate var unpadded: Self {
        guard first == 0x20 || last == 0x20 else { return self }
        var rest = drop { $0 == 0x20 }
        while rest.last == 0x20 { rest.removeLast() }
        return Self(rebasing: rest)
    }

    /// A term. A spreadsheet encloses one that has quotation marks, and doubles them.
    func term() throws -> String {
        let text = try text()
        guard first == 0x22, last == 0x22 else { return text }
        let inner = text.dropFirst().dropLast()
        let isEnclosed = inner.contains("\"\"") && !inner.replacing("\"\"", with: "").contains("\"")
        return isEnclosed ? String(inner.replacing("\"\"", with: "\"")) : text
    }

    /// An `effectiveTime`. A change that is not yet published has none.
    func effectiveTime() throws -> Int? {
        guard !isEmpty else { return nil }
        guard count == 8, let date = try? number() else {
            throw RowError("the effectiveTime \(quoted) is not a date as YYYYMMDD")
        }
        return date
    }

    /// The column `active`.
    func isActive() throws -> Bool {
        guard equals("1") || equals("0") else { throw RowError("active is \(quoted), not 0 or 1") }
        return equals("1")
    }

    /// Whether it is this identifier. Spreadsheets keep only 15 digits of a number.
    func identifies(_ id: Int) throws -> Bool {
        let own = try number()
        guard count < 18 || own == id || own != id / 1_000 * 1_000 else {
            throw RowError("the identifier \(own) was rounded, as by a spreadsheet")
        }
        return own == id
    }
}
