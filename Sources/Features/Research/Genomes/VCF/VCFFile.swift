import CairnKit

/// A VCF file that passed the checks, cut down to one sample for htslib.
struct VCFFile: Sendable {
    /// Keys that are read. htslib would take an undeclared FORMAT key from INFO.
    private static let formatKeys = ["GT", "FT", "DP", "GQ"]
    /// The most samples, or omitted records, that one message names.
    private static let namedMax = 10
    static let sampleHint = "name the patient's sample, as with --sample; no other is stored"

    private(set) var header: VCFHeader
    /// `nil` in a file without genotypes.
    private(set) var sample: String?
    /// With LF line ends, and without the other samples' columns.
    private(set) var text: [UInt8] = []
    /// For each record of `text`, its line in the file.
    private(set) var lineNumbers: [Int] = []
    /// By a record's place in `text`, the last base of each alternate allele that SVLEN gives one.
    private(set) var ends: [Int: [Int?]] = [:]
    private(set) var warnings: [String] = []

    static func isCompressed(_ bytes: [UInt8]) -> Bool { bytes.starts(with: [0x1f, 0x8b]) }

    /// Blocking.
    ///
    /// - Parameter wanted: the sample's name; needed where there are several.
    /// - Throws: `NodeError`.
    init(_ bytes: [UInt8], sample wanted: String?) throws {
        let plain = try Self.plainText(bytes)
        var lines = Lines(plain)
        var number = 1
        do {
            let first = lines.next()?.text ?? []
            header = try VCFHeader(firstLine: first.prefix(GenomeLimits.nameBytesMax))
            text = Array(first.prefix { $0 > 0x20 }) + [0x0a]
            try readHeader(&lines, &number)
            // A fault of the file matters more than the choice of a sample, so it comes first.
            let place = header.samples.firstIndex { $0 == wanted } ?? 0
            sample = header.samples.dropFirst(place).first
            try readRecords(&lines, &number, column: 9 + place)
            if plain.last != 0x0a {
                try require(
                    !header.isStrict,
                    "the last line has no line break, which VCF 4.3 requires; add one, unless the "
                        + "file was cut off")
                warnings.append("The last line has no line break. Check that the file is complete.")
            }
        } catch let problem as VCFProblem {
            throw problem.error(line: number)
        }
        try checkChoice(of: wanted)
    }

    private static func plainText(_ bytes: [UInt8]) throws -> Bytes {
        var plain = bytes[...]
        do {
            if isCompressed(bytes) {
                plain = try Gzip.decompress(bytes, limitBytes: GenomeLimits.textBytesMax)[...]
            }
        } catch let error as NodeError where error.code == .tooLarge {
            throw GenomeLimits.exceeded("\(GenomeLimits.textBytesMax >> 20) MiB of text")
        } catch let error as NodeError where error.code == .badRequest {
            throw NodeError(
                .unprocessable, "the compressed file is damaged or cut off", hint: "copy it again")
        }
        if plain.starts(with: "BCF".utf8) {
            throw NodeError(
                .unprocessable, "the file is BCF, not VCF", hint: "convert it with `bcftools view`")
        }
        if plain.starts(with: [0xff, 0xfe]) || plain.starts(with: [0xfe, 0xff]) {
            throw NodeError(.unprocessable, "the file is UTF-16", hint: "save it as UTF-8")
        }
        return plain.trimmingPrefix(ByteOrderMark.utf8)
    }

    /// The next line that is not empty.
    private func next(_ lines: inout Lines, _ number: inout Int) throws -> Bytes? {
        while var line = lines.next() {
            while line.text.last == 0x20 || line.text.last == 0x09 && !header.isStrict {
                line.text = line.text.dropLast()
            }
            guard !line.text.isEmpty else { continue }
            number += 1
            try require(!header.isStrict || number == line.number, "the line is empty")
            number = line.number
            try require(
                line.text.count <= GenomeLimits.lineBytesMax,
                "the line is longer than \(GenomeLimits.lineBytesMax >> 20) MiB")
            try require(
                line.text.allSatisfy { $0 >= 0x20 || $0 == 0x09 },
                "the line has a control character")
            return line.text
        }
        return nil
    }

    private mutating func readHeader(_ lines: inout Lines, _ number: inout Int) throws {
        while let line = try next(&lines, &number) {
            guard number <= GenomeLimits.headerLinesMax else {
                throw GenomeLimits.exceeded("\(GenomeLimits.headerLinesMax) header lines")
            }
            try header.read(line)
            guard header.columns.isEmpty else { break }
            // Other lines do not change how a record is read.
            if line.starts(with: "##INFO=".utf8) || line.starts(with: "##FORMAT=".utf8) {
                text += line + [0x0a]
            }
        }
        try require(!header.columns.isEmpty, "the file ends before the #CHROM line")
        var rest = Self.formatKeys.filter { header.format[$0] == nil }.map {
            #"##FORMAT=<ID=\#($0),Number=1,Type=String,Description="">"#
        }
        if header.info["END"] == nil {
            rest.append(#"##INFO=<ID=END,Number=1,Type=Integer,Description="">"#)
        }
        let columns = VCFHeader.fixedColumns + (header.samples.isEmpty ? [] : ["FORMAT", "sample"])
        text += (rest + [columns.joined(separator: "\t"), ""]).joined(separator: "\n").utf8
    }

    private mutating func readRecords(_ lines: inout Lines, _ number: inout Int, column: Int) throws
    {
        var rules = RecordRules(header)
        var skipped = 0
        while let line = try next(&lines, &number) {
            guard lineNumbers.count + skipped < GenomeLimits.recordsMax else {
                throw GenomeLimits.exceeded("\(GenomeLimits.recordsMax) records")
            }
            let fields = line.fields("\t")
            try rules.checkLayout(fields)
            let own = fields.dropFirst(column).prefix(1).map(Self.withoutFirstPhase)
            do throws(VCFProblem) {
                if header.isStrict {
                    try rules.checkStrictly(fields)
                } else {
                    try RecordRules.checkCall(fields, samples: own)
                }
            } catch {
                guard !header.isStrict else { throw error }
                skipped += 1
                if skipped <= Self.namedMax {
                    warnings.append("Line \(number) was left out: \(error.reason).")
                }
                continue
            }
            text += line[..<fields[own.isEmpty ? 7 : 8].endIndex]
            for values in own { text += [0x09] + values }
            text.append(0x0a)
            ends[lineNumbers.count] = ends(of: fields)
            lineNumbers.append(number)
        }
        if skipped > Self.namedMax { warnings.append("In all, \(skipped) lines were left out.") }
    }

    /// From VCF 4.4 on, a genotype may begin with its first allele's phase, as in `|0|1`. Older
    /// versions of htslib refuse that.
    private static func withoutFirstPhase(_ sample: Bytes) -> Bytes {
        sample.prefix(1).has(anyOf: "/|") ? sample.dropFirst() : sample
    }

    /// From VCF 4.4 on, END is optional, and only that of the record's longest allele.
    private func ends(of fields: [Bytes]) -> [Int?]? {
        guard fields[4].has(anyOf: "<"), let position = fields[1].natural else { return nil }
        func info(_ key: String) -> Bytes? {
            fields[7].fields(";").first { $0.starts(with: key.utf8) }?.dropFirst(key.count)
        }
        guard header.minorVersion >= 4 || info("END=")?.natural == nil,
            let lengths = info("SVLEN=")?.fields(",")
        else { return nil }
        return fields[4].fields(",").enumerated().map { place, allele in
            let type = allele.bracketed?.fields(":")[0].text.uppercased() ?? ""
            if type == "INS" { return position }
            guard ["DEL", "DUP", "INV", "CNV"].contains(type),
                let text = lengths.dropFirst(lengths.count == 1 ? 0 : place).first?.text,
                let length = Int32(text)
            else { return nil }
            return min(position + Int(length.magnitude), Int(Int32.max))
        }
    }

    private func checkChoice(of wanted: String?) throws {
        let samples = header.samples
        guard wanted == nil ? samples.count > 1 : wanted != sample else { return }
        let names = samples.prefix(Self.namedMax) + (samples.count > Self.namedMax ? ["…"] : [])
        throw NodeError(
            .unprocessable,
            (wanted == nil ? "the file has several samples" : "the file has no sample of this name")
                + (names.isEmpty ? "" : "; choose one of " + names.joined(separator: ", ")),
            hint: Self.sampleHint)
    }
}
