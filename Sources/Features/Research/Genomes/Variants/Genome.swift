import CairnKit

/// One sample's variants from a VCF file.
struct Genome: Sendable {
    /// Alleles that stand for an overlapping deletion, or for any allele in a gVCF block.
    private static let placeholders: Set = ["*", "<*>", "<NON_REF>", "<X>"]

    let sample: String?
    let assembly: Assembly?
    /// By chromosome and position.
    private(set) var variants: [Variant] = []
    /// Records in which no allele of the sample is called.
    private(set) var noCalls = 0
    /// The file as it came, or one with this sample's variants alone where it had several samples.
    private(set) var file: [UInt8]
    private(set) var warnings: [String]

    /// The same for the same file and sample.
    var digest: Digest { .sha256(file + (assembly?.rawValue ?? "").utf8) }

    /// - Parameter assembly: for a file that does not say.
    static func read(_ bytes: [UInt8], sample: String?, assembly: Assembly?) async throws -> Genome
    {
        let vcf = try await BlockingPool.run { try VCFFile(bytes, sample: sample) }
        if let assembly, let declared = vcf.header.assembly, declared != assembly {
            throw NodeError(
                .unprocessable,
                "the file's header says \(declared.rawValue), not \(assembly.rawValue)",
                hint: "leave the assembly out, or correct the header")
        }
        let rows = try await Htslib.rows(of: vcf)
        return try await BlockingPool.run { try Genome(bytes, vcf, rows: rows, assembly) }
    }

    /// A genome whose file has nothing but its variants, under a neutral sample name.
    init(anonymous variants: [Variant], assembly: Assembly?) {
        sample = "SAMPLE"
        self.assembly = assembly
        self.variants = variants
        file = []
        warnings = []
        file = ownFile
    }

    private init(_ bytes: [UInt8], _ vcf: VCFFile, rows: [UInt8], _ given: Assembly?) throws {
        sample = vcf.sample
        assembly = given ?? vcf.header.assembly
        file = bytes
        warnings = vcf.warnings
        var byContig = [String: [Variant]]()
        var count = 0
        var sizeBytes = 0
        for row in Lines(rows[...]) where sample != nil {
            for variant in calls(row.text.fields("\t"), ends: vcf.ends[row.number - 1] ?? []) {
                byContig[variant.chromosome, default: []].append(variant)
                count += 1
                sizeBytes += row.text.count
            }
            guard count <= GenomeLimits.variantsMax, sizeBytes <= GenomeLimits.textBytesMax else {
                throw GenomeLimits.exceeded("\(GenomeLimits.variantsMax) variants of the sample")
            }
        }
        variants = byContig.keys.map { (Chromosome.rank($0), $0) }.sorted(by: <).flatMap {
            byContig[$0.1]?.sorted { $0.position < $1.position } ?? []
        }
        if vcf.header.samples.count > 1 { file = ownFile }
        if sample == nil {
            warnings.append(
                "The file has no sample column, so it does not say what the patient carries. It is "
                    + "stored without variants.")
        } else if variants.isEmpty {
            warnings.append("No genotype of the sample has an alternate allele.")
        } else if assembly == nil {
            warnings.append(
                "The header names neither GRCh37 nor GRCh38, so counts for an assembly leave this "
                    + "genome out.")
        }
    }

    /// The variants in one of `Htslib.rows`.
    private mutating func calls(_ row: [Bytes], ends: [Int?]) -> [Variant] {
        guard row.count == 12, let numbers = row[8].alleleNumbers, let position = row[1].natural
        else { return [] }
        if numbers.allSatisfy({ $0 == nil }) { noCalls += 1 }
        let values = row.map { $0.isMissing ? nil : $0.text }
        let filters = [values[7], values[9]].compactMap { $0 }
        let failed = Set(filters).subtracting(["PASS"]).sorted().joined(separator: ";")
        let separators = row[8].filter { "/|".utf8.contains($0) }.map { Bytes([$0]).text } + [""]
        return zip(1..., row[5].fields(",")).compactMap { number, alternate in
            guard numbers.contains(number), !Self.placeholders.contains(alternate.text) else {
                return nil
            }
            let own = numbers.map { $0 == nil ? "." : $0 == number ? "1" : "0" }
            var variant = Variant(
                chromosome: Chromosome.name((row[0].bracketed ?? row[0]).text), position: position,
                end: max(position, row[2].natural ?? 0), reference: row[4].text.uppercased(),
                alternate: alternate.text, genotype: zip(own, separators).map { $0 + $1 }.joined(),
                id: values[3], quality: values[6], filter: failed.isEmpty ? filters.first : failed,
                depth: values[10], genotypeQuality: values[11])
            if number <= ends.count, let end = ends[number - 1] { variant.end = end }
            guard alternate.isBases else { return variant }
            let allele = Allele(start: position, variant.reference, variant.alternate)
                .trimmed(keeping: 1)
            variant.position = allele.start
            variant.end = allele.start + allele.reference.count - 1
            variant.reference = allele.reference.text
            variant.alternate = allele.alternate.text
            return variant.reference == variant.alternate ? nil : variant
        }
    }

    /// Nothing else of the file is kept: its header names relatives, and INFO, the other alleles
    /// and the other sites tell what they carry.
    private var ownFile: [UInt8] {
        let header: [String?] = [
            "##fileformat=VCFv4.2", assembly.map { "##reference=\($0.rawValue)" },
            #"##INFO=<ID=END,Number=1,Type=Integer,Description="End position">"#,
            #"##FORMAT=<ID=GT,Number=1,Type=String,Description="Genotype">"#,
            #"##FORMAT=<ID=DP,Number=1,Type=Integer,Description="Read depth">"#,
            #"##FORMAT=<ID=GQ,Number=1,Type=Float,Description="Genotype quality">"#,
            (VCFHeader.fixedColumns + ["FORMAT", sample ?? ""]).joined(separator: "\t"),
        ]
        var text = Array((header.compactMap { $0 }.joined(separator: "\n") + "\n").utf8)
        for call in variants {
            let columns: [String?] = [
                call.chromosome, "\(call.position)", call.id, call.reference, call.alternate,
                call.quality, call.filter, call.alternate.hasPrefix("<") ? "END=\(call.end)" : nil,
                "GT:DP:GQ", "\(call.genotype):\(call.depth ?? "."):\(call.genotypeQuality ?? ".")",
            ]
            text += (columns.map { $0 ?? "." }.joined(separator: "\t") + "\n").utf8
        }
        return text
    }
}
