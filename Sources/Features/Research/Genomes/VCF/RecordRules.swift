/// The rules for data lines that htslib does not check (VCF 4.3, section 1.6).
struct RecordRules {
    private let header: VCFHeader
    private var contigs = Set<Bytes>()
    private var last: (contig: Bytes, position: Int) = ([], 0)
    /// The alleles of the current contig.
    private var seen = Set<Allele>()

    init(_ header: VCFHeader) { self.header = header }

    /// What every version needs. A file that fails here is damaged.
    func checkLayout(_ fields: [Bytes]) throws(VCFProblem) {
        try require(
            fields.count == header.columns.count,
            "expected \(header.columns.count) columns separated by tabs, not \(fields.count)")
        let contig = fields[0].bracketed ?? fields[0]
        try require(
            MetaLine.isContig(contig) && contig.count <= GenomeLimits.nameBytesMax,
            "CHROM \(fields[0].quoted) is not a valid contig name")
        try require(
            fields[1].natural != nil, "POS is \(fields[1].quoted); expected a whole number from 0")
    }

    /// What a call cannot be read without.
    static func checkCall(_ fields: [Bytes], samples: some Sequence<Bytes>) throws(VCFProblem) {
        try require(fields[3].isBases, "REF is \(fields[3].quoted); expected A, C, G, T or N")
        let alternates = fields[4].isMissing ? [] : fields[4].fields(",")
        for alternate in alternates {
            try require(
                isAlternate(alternate),
                "ALT is \(alternate.quoted); expected bases, *, <ID> or a breakend")
        }
        guard let place = fields.dropFirst(8).first?.fields(":").firstIndex(of: genotypeKey)
        else { return }
        try require(place == 0, "GT must be the first key of FORMAT")
        for sample in samples {
            let genotype = sample.prefix { $0 != UInt8(ascii: ":") }
            guard let numbers = genotype.alleleNumbers else {
                throw VCFProblem("GT is \(genotype.quoted); expected a genotype such as 0/1")
            }
            try require(
                numbers.allSatisfy { $0 ?? 0 <= alternates.count },
                "GT is \(genotype.quoted), but ALT has \(alternates.count) alleles")
        }
    }

    private static let genotypeKey = Bytes("GT".utf8)

    private static func isAlternate(_ allele: Bytes) -> Bool {
        if allele.isBases || allele.text == "*" { return true }
        let symbol = allele.drop(while: \.isLetter)
        if let id = symbol.bracketed {
            let padding = allele.dropLast(symbol.count)
            return !id.isEmpty && !id.has(anyOf: " <>") && (padding.isEmpty || padding.isBases)
        }
        guard let bracket = allele.first(where: { "[]".utf8.contains($0) }) else {
            // A single breakend.
            return allele.prefix(1).isMissing && allele.dropFirst().isBases
                || allele.suffix(1).isMissing && allele.dropLast().isBases
        }
        let parts = allele.fields(Unicode.Scalar(bracket))
        guard parts.count == 3, parts[0].isEmpty != parts[2].isEmpty,
            let colon = parts[1].lastIndex(of: UInt8(ascii: ":"))
        else { return false }
        let bases = parts[0] + parts[2]
        let mate = parts[1][..<colon]
        return (bases.isBases || bases.isMissing) && MetaLine.isContig(mate.bracketed ?? mate)
            && parts[1][(colon + 1)...].natural != nil
    }

    /// All rules of version 4.3, after `checkLayout`.
    mutating func checkStrictly(_ fields: [Bytes]) throws(VCFProblem) {
        if let empty = fields.firstIndex(where: \.isEmpty) {
            throw VCFProblem("column \(empty + 1) is empty; a missing value is a dot")
        }
        try Self.checkCall(fields, samples: fields.dropFirst(9))
        try Self.checkList(fields[2], "ID")
        try require(
            fields[5].isMissing || FieldDefinition.float(fields[5]).map { !($0 < 0) } ?? false,
            "QUAL is \(fields[5].quoted); expected a number from 0")
        try Self.checkList(fields[6], "FILTER")
        try require(!fields[6].fields(";").contains { $0.text == "0" }, "FILTER 0 is reserved")
        let alternates = fields[4].isMissing ? [] : fields[4].fields(",")
        try checkInfo(fields[7], alternates: alternates.count)
        if fields.count > 8 { try checkSamples(fields[8...], alternates: alternates.count) }
        try checkOrder(fields, alternates)
    }

    private static func checkList(_ list: Bytes, _ column: String) throws(VCFProblem) {
        guard !list.isMissing else { return }
        let items = list.fields(";")
        try require(
            !list.has(anyOf: " ") && !items.contains { $0.isEmpty || $0.isMissing },
            "\(column) \(list.quoted) has white space, or an empty or missing entry")
        try require(Set(items).count == items.count, "\(column) \(list.quoted) repeats an entry")
    }

    private static func names(of keys: [Bytes], _ column: String) throws(VCFProblem) -> [String] {
        for key in keys {
            try require(FieldDefinition.isKey(key), "\(key.quoted) is not a valid \(column) key")
        }
        let names = keys.map(\.text)
        try require(Set(names).count == names.count, "\(column) repeats a key")
        return names
    }

    private func checkInfo(_ info: Bytes, alternates: Int) throws(VCFProblem) {
        guard !info.isMissing else { return }
        let pairs = info.fields(";").map { $0.fields("=", atMost: 2) }
        for (key, pair) in zip(try Self.names(of: pairs.map { $0[0] }, "INFO"), pairs) {
            let definition = header.info[key] ?? FieldDefinition.reservedInfo[key]
            let isFlag = pair.count == 1 && definition?.type ?? "Flag" == "Flag"
            guard !isFlag else { continue }
            try require(pair.count == 2 && !pair[1].isEmpty, "INFO \(pair[0].quoted) has no value")
            try definition?.check(pair[1], of: key, in: "INFO", alternates: alternates, ploidy: nil)
        }
    }

    /// - Parameter columns: FORMAT and the samples.
    private func checkSamples(_ columns: ArraySlice<Bytes>, alternates: Int) throws(VCFProblem) {
        guard let format = columns.first, !format.isMissing else { return }
        let keys = try Self.names(of: format.fields(":"), "FORMAT")
        let definitions = keys.map { header.format[$0] ?? FieldDefinition.reservedFormat[$0] }
        for sample in columns.dropFirst() {
            let values = sample.fields(":")
            try require(
                values.count <= keys.count && !values.contains(where: \.isEmpty),
                "the sample \(sample.quoted) has an empty value, or more values than FORMAT")
            // Without GT a sample is diploid, and a lone dot says nothing.
            let ploidy =
                keys[0] != "GT" ? 2 : values[0].isMissing ? nil : values[0].alleleNumbers?.count
            for (place, value) in values.enumerated() {
                try definitions[place]?.check(
                    value, of: keys[place], in: "FORMAT", alternates: alternates, ploidy: ploidy)
            }
        }
    }

    private mutating func checkOrder(_ fields: [Bytes], _ alternates: [Bytes]) throws(VCFProblem) {
        let contig = fields[0].bracketed ?? fields[0]
        let position = fields[1].natural ?? 0
        if contig == last.contig {
            try require(
                position >= last.position, "POS \(position) follows \(last.position); sort the file"
            )
        } else {
            try require(
                contigs.insert(contig).inserted,
                "the records of \(contig.quoted) are not together; sort the file")
            seen = []
        }
        last = (contig, position)
        for alternate in alternates where alternate.isBases {
            let allele = Allele(start: position - 1, fields[3].text, alternate.text)
            try require(seen.insert(allele.trimmed()).inserted, "the variant was listed before")
        }
    }
}
