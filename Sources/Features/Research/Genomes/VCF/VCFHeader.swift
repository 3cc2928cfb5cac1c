/// The meta-information and the header line of a VCF file.
struct VCFHeader {
    static let fixedColumns = ["#CHROM", "POS", "ID", "REF", "ALT", "QUAL", "FILTER", "INFO"]

    /// Whether the file declares version 4.3, whose rules all apply. Files of other versions
    /// commonly break rules that do not touch a call, and are read all the same.
    var isStrict: Bool { minorVersion == 3 }
    let minorVersion: Int
    private(set) var info: [String: FieldDefinition] = [:]
    private(set) var format: [String: FieldDefinition] = [:]
    /// Empty until the header line is read.
    private(set) var columns: [String] = []
    /// By a chromosome's length, which is certain, and by a name in the header.
    private var measuredAssembly, namedAssembly: Assembly?

    var samples: [String] { Array(columns.dropFirst(Self.fixedColumns.count + 1)) }
    var assembly: Assembly? { measuredAssembly ?? namedAssembly }

    init(firstLine line: Bytes) throws(VCFProblem) {
        try require(!line.isEmpty, "the file or its first line is empty")
        try require(!line.contains(0x0d), "lines end with CR alone; expected LF or CRLF")
        guard let match = line.text.wholeMatch(of: /##fileformat=VCFv4\.([0-5])[ \t]*/) else {
            throw VCFProblem("expected ##fileformat=VCFv4.0 to VCFv4.5, not \(line.quoted)")
        }
        minorVersion = Int(match.1) ?? 0
    }

    /// Reads a line that stands before the records.
    mutating func read(_ line: Bytes) throws(VCFProblem) {
        guard line.starts(with: "##".utf8) else { return try readColumns(line) }
        guard isStrict else { return (try? MetaLine(line)).map { note($0) } ?? () }
        let meta = try MetaLine(line)
        try meta.check()
        if let known = ["INFO": info, "FORMAT": format][meta.key]?[meta["ID"]?.text ?? ""] {
            try require(known == meta.fieldDefinition, "this ID was defined differently before")
        }
        note(meta)
    }

    private mutating func note(_ meta: MetaLine) {
        let id = meta["ID"]?.text ?? ""
        switch meta.key {
        case "INFO": info[id] = meta.fieldDefinition
        case "FORMAT": format[id] = meta.fieldDefinition
        case "reference": namedAssembly = namedAssembly ?? Assembly(mentionedIn: meta.value.text)
        case "contig" where measuredAssembly == nil:
            measuredAssembly = meta["length"]?.natural.flatMap { Assembly(contig: id, length: $0) }
            namedAssembly =
                namedAssembly ?? meta["assembly"].flatMap { Assembly(mentionedIn: $0.text) }
        default: break
        }
    }

    private mutating func readColumns(_ line: Bytes) throws(VCFProblem) {
        columns = line.fields("\t").map(\.text)
        try require(
            columns.starts(with: Self.fixedColumns),
            "expected a ## line, or the header line with tabs between "
                + Self.fixedColumns.joined(separator: " ") + ", not \(line.quoted)")
        let rest = columns.dropFirst(Self.fixedColumns.count)
        try require(
            rest.isEmpty || rest.first == "FORMAT" && (rest.count > 1 || !isStrict),
            "INFO may be followed only by FORMAT and sample names")
        let samples = samples
        try require(Set(samples).count == samples.count, "two samples have the same name")
        try require(
            samples.allSatisfy { (1...GenomeLimits.nameBytesMax).contains($0.utf8.count) },
            "a sample name must have 1 to \(GenomeLimits.nameBytesMax) bytes")
    }
}
