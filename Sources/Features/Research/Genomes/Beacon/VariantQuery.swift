import CairnKit

/// Which variants a Beacon query means. Every spelling of a query gives the same value, so that it
/// gets the same answer.
struct VariantQuery: Codable, Equatable, Sendable {
    static let parameters = [
        "assemblyId", "referenceName", "start", "end", "referenceBases", "alternateBases",
        "variantType",
    ]
    /// Longer changes are structural variants.
    private static let basesMax = 10_000

    /// `nil` takes genomes of any assembly, and of an unknown one.
    private(set) var assembly: Assembly?
    let chromosome: String
    /// 0-based.
    private(set) var start: Int
    /// Exclusive; `nil` in a sequence query.
    private(set) var end: Int?
    /// Without padding; N is any base. `nil` takes all.
    private(set) var reference, alternate: String?
    private(set) var type: String?

    /// - Parameter values: by the names of `parameters`.
    init(_ values: [String: String]) throws {
        let positions = 0...Int(Int32.max)
        guard let name = values["referenceName"], name.utf8.count <= GenomeLimits.nameBytesMax,
            let start = try values.number("start", in: positions)
        else { throw Self.invalid("referenceName and start are required") }
        chromosome = Chromosome.name(name)
        self.start = start
        end = try values.number("end", in: positions)
        assembly = try values["assemblyId"].map(Assembly.init(named:))
        if let implied = Assembly(accession: name) {
            guard assembly ?? implied == implied else {
                throw Self.invalid("referenceName is a sequence of \(implied.rawValue)")
            }
            assembly = implied
        }
        reference = try Self.bases("referenceBases", values)
        alternate = try Self.bases("alternateBases", values)
        type = try values["variantType"].map(VariantType.name)
        if let reference, alternate != nil, end == start + reference.count { end = nil }
        guard end.map({ $0 > start }) ?? (alternate != nil) else {
            throw Self.invalid("give alternateBases, or an end that is greater than start")
        }
        try trim()
    }

    private mutating func trim() throws {
        guard let reference, let alternate else { return }
        guard !(reference + alternate).contains("N") else { return }
        guard reference != alternate else {
            throw Self.invalid("alternateBases must differ from referenceBases")
        }
        let allele = Allele(start: start, reference, alternate).trimmed()
        self.reference = allele.reference.text
        self.alternate = allele.alternate.text
        if end == nil { start = allele.start }
        // The bases say it already.
        if type == allele.type { type = nil }
    }

    private static func bases(_ name: String, _ values: [String: String]) throws -> String? {
        guard let text = values[name] else { return nil }
        if text.isEmpty || text == "-" { return "" }
        guard text.utf8.count <= basesMax, Bytes(text.utf8).isBases else {
            throw invalid("\(name) must be at most \(basesMax) of A, C, G, T and N")
        }
        return text.uppercased()
    }

    private static func invalid(_ message: String) -> NodeError {
        NodeError(.badRequest, message, hint: "see docs/guides/genomes.md")
    }

    /// Where matching variants are stored, with their padding bases.
    var region: Region {
        let bound = Int(Int32.max)
        return Region(
            chromosome: chromosome, first: start, last: min(end ?? start, bound) + 1)
    }

    /// Calls that failed a filter match nothing.
    func matches(_ variant: Variant) -> Bool {
        guard variant.hasPassed, variant.chromosome == chromosome,
            type.map({ VariantType.includes($0, variant) }) ?? true
        else { return false }
        guard let allele = variant.allele else {
            // A symbolic allele begins after its padding base.
            let first = variant.end > variant.position ? variant.position : variant.position - 1
            return reference == nil && alternate == nil && first < end ?? 0 && start < variant.end
        }
        guard Self.fits(reference, allele.reference), Self.fits(alternate, allele.alternate)
        else { return false }
        guard let end else { return allele.start == start }
        return allele.start < end && start < allele.start + max(1, allele.reference.count)
    }

    private static func fits(_ pattern: String?, _ bases: Bytes) -> Bool {
        pattern?.utf8.elementsEqual(bases) { $0 == $1 || $0 == UInt8(ascii: "N") } ?? true
    }
}
