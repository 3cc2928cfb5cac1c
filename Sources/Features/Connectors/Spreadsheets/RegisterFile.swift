import CairnKit
import SpreadsheetsParser

/// A workbook or a text file, read up to the first ambiguity that the user must resolve.
struct RegisterFile {
    /// Corrected fields by column, under a hash of the header. It holds no text of any file.
    typealias Layouts = FeatureStore<[Int: String]>

    static let declaration = StoreDeclaration("spreadsheet-columns")

    private let layouts: Layouts
    private let settings: RegisterSettings
    /// The table as CSV in UTF-8, with the options to read it.
    private(set) var input: ImportInput
    private(set) var sheets: [String] = []
    private(set) var register: Register?
    private(set) var question: RegisterError?
    /// These notes may name other patients' sheets, and MUST NOT be stored with a row.
    private(set) var notes: [String] = []

    init(_ file: ImportInput, _ layouts: Layouts) async throws {
        input = file
        self.layouts = layouts
        settings = try RegisterSettings(file.options)
        var settings = settings
        do {
            if let workbook = try await Workbook(file.bytes, settings) {
                try read(workbook, &settings.reading)
            } else {
                input.bytes = try Charset.utf8(file.bytes, from: settings.charset)
            }
            var table = try Register(unchecked: input.bytes, settings.reading)
            defer { register = table }
            if let saved = try Self.name(of: table).flatMap(layouts.read), try table.assume(saved) {
                notes.append("the columns are read as they were corrected for an earlier file")
            }
            settings.reading = table.options
            input.options = settings.options
            try table.check(asFile: true)
        } catch let error as RegisterError { question = error }
    }

    private mutating func read(_ workbook: Workbook, _ options: inout RegisterOptions) throws {
        sheets = workbook.sheets.map(\.name)
        let sheet = try workbook.sheet(named: settings.sheet)
        let others = sheets.filter { $0 != sheet.name }
        if !others.isEmpty {
            notes.append("these sheets are not read: " + others.joined(separator: ", "))
        }
        if let first = sheet.hiddenRows.first, settings.hiddenRows == nil {
            throw RegisterError(
                "the sheet has \(Counted.text(sheet.hiddenRows.count, "hidden row")), from row "
                    + "\(first)",
                hint: "give --option hidden-rows=include or --option hidden-rows=skip",
                option: "hidden-rows")
        }
        input.bytes = Array(sheet.csv.utf8)
        options.separator = UInt8(ascii: ",")
        options.isFrom1904 = sheet.isFrom1904
    }

    /// Keeps the corrections for files with the same header, if the options ask for that.
    func remember() throws {
        guard settings.remembers, let register, let name = Self.name(of: register) else { return }
        let corrections = register.corrections
        guard try layouts.read(name) ?? [:] != corrections else { return }
        try layouts.update(name) { $0 = corrections.isEmpty ? nil : corrections }
    }

    private static func name(of register: Register) -> Identifier? {
        let header = register.headers.joined(separator: "\n").lowercased()
        return Identifier(Digest.sha256(Array(header.utf8)).bytes.prefix(Identifier.size))
    }
}
