import CairnKit

/// A part of a line. Files have millions of them, so they stay bytes.
typealias Bytes = ArraySlice<UInt8>

/// What a genome may hold. An exome or a gene panel fits, and a whole genome does not.
enum GenomeLimits {
    /// As it is sent, compressed or not: the file is written in one transaction with its variants.
    static let fileBytesMax = 16 << 20
    /// After decompression. The text is held in memory, twice while htslib reads it.
    static let textBytesMax = 128 << 20
    /// A record of some ten thousand samples.
    static let lineBytesMax = 1 << 20
    /// An assembly with all its scaffolds has a few thousand contigs.
    static let headerLinesMax = 50_000
    /// With reference calls and no-calls.
    static let recordsMax = 2_000_000
    /// Five exomes.
    static let variantsMax = 500_000
    /// Pooled samples have up to some tens of alleles in a genotype.
    static let ploidyMax = 32
    /// Of a contig or a sample.
    static let nameBytesMax = 200

    /// The refusal of a file that has too much of something.
    static func exceeded(_ what: String) -> NodeError {
        NodeError(
            .tooLarge, "the VCF file has more than \(what)",
            hint: "keep the regions of interest with `bcftools view -R`, and compress the file")
    }
}

/// What is wrong with one line.
struct VCFProblem: Error {
    let reason: String

    init(_ reason: String) { self.reason = reason }

    func error(line: Int) -> NodeError {
        NodeError(
            .unprocessable, "invalid VCF at line \(line): \(reason)",
            hint: "correct the file, or export it again; nothing was stored")
    }
}

/// Throws a `VCFProblem` unless a condition holds.
func require(_ condition: Bool, _ reason: @autoclosure () -> String) throws(VCFProblem) {
    guard condition else { throw VCFProblem(reason()) }
}

/// The lines of a text without their LF or CRLF, numbered from 1.
struct Lines: Sequence, IteratorProtocol {
    private var rest: Bytes
    private var number = 0

    init(_ text: Bytes) { rest = text }

    mutating func next() -> (number: Int, text: Bytes)? {
        guard !rest.isEmpty else { return nil }
        var line = rest[..<(rest.firstIndex(of: 0x0a) ?? rest.endIndex)]
        rest = rest.dropFirst(line.count + 1)
        while line.last == 0x0d { line = line.dropLast() }
        number += 1
        return (number, line)
    }
}

extension Bytes {
    var text: String { String(decoding: self, as: UTF8.self) }

    /// For a message.
    var quoted: String { "\"\(prefix(40).text)\(count > 40 ? "…" : "")\"" }

    /// VCF's missing value, a dot.
    var isMissing: Bool { count == 1 && first == UInt8(ascii: ".") }

    var isBases: Bool {
        !isEmpty
            && allSatisfy {
                switch Unicode.Scalar($0 | 0x20) {
                case "a", "c", "g", "t", "n": true
                default: false
                }
            }
    }

    /// Digits alone, within 32 bits.
    var natural: Int? { first?.isDigit == true ? Int32(text).map(Int.init) : nil }

    /// What stands between `<` and `>`, if that is all.
    var bracketed: Bytes? {
        first == UInt8(ascii: "<") && last == UInt8(ascii: ">") ? dropFirst().dropLast() : nil
    }

    /// The parts between separators, empty ones too.
    func fields(_ separator: Unicode.Scalar, atMost count: Int = .max) -> [Bytes] {
        split(
            separator: UInt8(ascii: separator), maxSplits: count - 1,
            omittingEmptySubsequences: false)
    }

    func has(anyOf characters: String) -> Bool { characters.utf8.contains { contains($0) } }

    /// The allele numbers of a GT value, with `nil` for no call; `nil` if it is no genotype.
    var alleleNumbers: [Int?]? {
        let parts = split(maxSplits: GenomeLimits.ploidyMax, omittingEmptySubsequences: false) {
            $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "|")
        }
        let isValid = parts.allSatisfy { $0.isMissing || $0.natural != nil }
        return isValid && parts.count <= GenomeLimits.ploidyMax ? parts.map(\.natural) : nil
    }
}

extension UInt8 {
    var isDigit: Bool { self >= 0x30 && self <= 0x39 }
    var isLetter: Bool { self | 0x20 >= 0x61 && self | 0x20 <= 0x7a }
}
