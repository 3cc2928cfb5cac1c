import CairnKit

/// A human reference genome. Positions mean nothing without one.
enum Assembly: String, CaseIterable, Codable, Sendable {
    case grch37 = "GRCh37"
    case grch38 = "GRCh38"

    /// Chromosomes 1 to 22, X and Y: the lengths in GRCh37 and GRCh38, and the version of the
    /// RefSeq accession in GRCh37. That in GRCh38 is the next.
    private static let chromosomes: [(grch37: Int, grch38: Int, version: Int)] = [
        (249_250_621, 248_956_422, 10), (243_199_373, 242_193_529, 11),
        (198_022_430, 198_295_559, 11), (191_154_276, 190_214_555, 11),
        (180_915_260, 181_538_259, 9), (171_115_067, 170_805_979, 11),
        (159_138_663, 159_345_973, 13), (146_364_022, 145_138_636, 10),
        (141_213_431, 138_394_717, 11), (135_534_747, 133_797_422, 10),
        (135_006_516, 135_086_622, 9), (133_851_895, 133_275_309, 11),
        (115_169_878, 114_364_328, 10), (107_349_540, 107_043_718, 8),
        (102_531_392, 101_991_189, 9), (90_354_753, 90_338_345, 9), (81_195_210, 83_257_441, 10),
        (78_077_248, 80_373_285, 9), (59_128_983, 58_617_616, 9), (63_025_520, 64_444_167, 10),
        (48_129_895, 46_709_983, 8), (51_304_566, 50_818_468, 10), (155_270_560, 156_040_895, 10),
        (59_373_566, 57_227_415, 9),
    ]

    /// By any of its usual names, such as `hg19` or `GRCh38.p14`.
    init(named name: String) throws {
        guard let assembly = Assembly(mentionedIn: name) else {
            throw NodeError(
                .badRequest, "unknown assembly \"\(name.prefix(40))\"",
                hint: "use GRCh37 or GRCh38")
        }
        self = assembly
    }

    /// From a name or the path of a reference file, unless it speaks of both.
    init?(mentionedIn text: String) {
        let text = text.lowercased()
        let isOld = text.contains(/(grch|hs|build[ _]?|_v|assembly|\bb)37|hg19|assembly19/)
        let isNew = text.contains(/(grch|hs|hg|build[ _]?|assembly|\bb)38/)
        guard isOld != isNew else { return nil }
        self = isOld ? .grch37 : .grch38
    }

    init?(contig: String, length: Int) {
        guard let row = Chromosome.numbered.firstIndex(of: Chromosome.name(contig)),
            case let known = Self.chromosomes[row], [known.grch37, known.grch38].contains(length)
        else { return nil }
        self = length == known.grch37 ? .grch37 : .grch38
    }

    /// From a chromosome's RefSeq accession, such as `NC_000017.11`.
    init?(accession: String) {
        guard accession.uppercased().contains("NC_"),
            let row = Chromosome.numbered.firstIndex(of: Chromosome.name(accession)),
            let version = accession.split(separator: ".").last.flatMap({ UInt8($0) }),
            case let step = Int(version) - Self.chromosomes[row].version, step == 0 || step == 1
        else { return nil }
        self = step == 0 ? .grch37 : .grch38
    }
}

/// Names of contigs.
enum Chromosome {
    /// In the order of their RefSeq accessions.
    static let numbered = (1...22).map { "\($0)" } + ["X", "Y"]

    /// One name for `chrX`, `x` and `NC_000023.11`, and `MT` for the mitochondrion.
    static func name(_ text: String) -> String {
        let name = text.uppercased().trimmingPrefix("REFSEQ:").trimmingPrefix("CHR")
        if name == "M" || name == "NC_012920.1" { return "MT" }
        guard name.hasPrefix("NC_0000"), let number = Int(name.dropFirst(7).prefix(2)),
            numbered.indices.contains(number - 1)
        else { return String(name) }
        return numbered[number - 1]
    }

    /// For sorting: other contigs follow these.
    static func rank(_ name: String) -> Int {
        numbered.firstIndex(of: name) ?? numbered.count + (name == "MT" ? 0 : 1)
    }
}
