/// One alternate allele that a patient carries, in its shortest VCF form.
struct Variant: Codable, Equatable, Sendable {
    var chromosome: String
    /// Of the first and the last reference base, 1-based.
    var position, end: Int
    var reference, alternate: String
    /// With 1 for this allele and 0 for any other, as `bcftools norm` splits a site.
    var genotype: String
    /// These are `nil` where the file has no value.
    var id, quality, filter, depth, genotypeQuality: String?

    var region: Region { Region(chromosome: chromosome, first: position, last: end) }

    var hasPassed: Bool { filter ?? "PASS" == "PASS" }

    var zygosity: String {
        // A cell has many mitochondria, and a genotype does not say how many carry an allele.
        if genotype.contains(".") || chromosome == "MT" { return "unknown" }
        if genotype.contains("0") { return "heterozygous" }
        return genotype == "1" ? "hemizygous" : "homozygous"
    }

    /// The changed bases alone; `nil` for a structural variant.
    var allele: Allele? {
        guard Bytes(alternate.utf8).isBases else { return nil }
        return Allele(start: position - 1, reference, alternate).trimmed()
    }

    /// SNP, MNP, INS, DEL, INDEL, BND, or the first level of a symbolic allele, such as DUP.
    var type: String {
        allele?.type ?? Bytes(alternate.utf8).bracketed?.fields(":")[0].text.uppercased() ?? "BND"
    }
}

/// As a line of a stored block.
extension Variant {
    var line: String {
        let required = [chromosome, "\(position)", "\(end)", reference, alternate, genotype]
        let optional = [id, quality, filter, depth, genotypeQuality].map { $0 ?? "." }
        return (required + optional).joined(separator: "\t") + "\n"
    }

    /// `nil` for a line that is malformed or outside the region.
    init?(line: Bytes, in region: Region?) {
        let head = line.fields("\t", atMost: 4)
        guard head.count == 4, let position = head[1].natural, let end = head[2].natural,
            region?.overlaps(Region(chromosome: head[0].text, first: position, last: end)) ?? true,
            case let rest = head[3].fields("\t", atMost: 9), rest.count == 8
        else { return nil }
        let optional = rest[3...].map { $0.isMissing ? nil : $0.text }
        self.init(
            chromosome: head[0].text, position: position, end: end, reference: rest[0].text,
            alternate: rest[1].text, genotype: rest[2].text, id: optional[0], quality: optional[1],
            filter: optional[2], depth: optional[3], genotypeQuality: optional[4])
    }
}
