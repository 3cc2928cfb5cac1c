package import CairnKit

/// A genome in the API.
struct GenomeSummary: Codable, Sendable {
    /// Of its DocumentReference.
    let id: String
    let sample: String?
    let assembly: Assembly?
    let variantCount: Int

    /// Such as "312 variants, GRCh38, sample NA12878".
    var words: String {
        "\(variantCount) variant\(variantCount == 1 ? "" : "s"), "
            + (assembly?.rawValue ?? "assembly unknown") + (sample.map { ", sample \($0)" } ?? "")
    }
}

/// The answer to an upload.
struct AddedGenome: Codable, Sendable {
    let genome: GenomeSummary
    /// `false` if the patient had this genome already.
    let created: Bool
    let noCalls: Int
    let warnings: [String]
}

/// One page of a patient's variants, genome by genome.
struct VariantPage: Codable, Sendable {
    struct Row: Codable, Sendable {
        let genome: String
        let assembly: Assembly?
        let chromosome: String
        let position, end: Int
        let reference, alternate, type, genotype, zygosity: String
        let id, filter: String?
        let quality, depth, genotypeQuality: Double?
    }

    static let countDefault = 1_000
    /// A few megabytes of JSON.
    static let countMax = 10_000

    let genomes: [GenomeSummary]
    var variants: [Row] = []
    /// The offset of the next page.
    var next: Int?
}

/// Stores genomes.
final class GenomeService: Sendable {
    /// Processes one file at a time, which bounds memory, and stores a duplicate upload only once.
    let turns = KeyedMutex()

    /// - Parameter request: its reader must be `reader`.
    func add(
        _ bytes: [UInt8], sample: String?, assembly: Assembly?, to patient: VersionRow,
        _ reader: RecordReader, _ request: WriteRequest
    ) async throws -> AddedGenome {
        let turn = await turns.take(["files"])
        defer { turn.end() }
        let genome = try await Genome.read(bytes, sample: sample, assembly: assembly)
        let known = try await GenomeReader(reader).genomes(of: patient, digest: genome.digest)
            .first?.id
        var id = known
        if known == nil {
            let bundle = try await BlockingPool.run {
                let entries = try GenomeRecord.entries(of: genome, patient: patient.reference)
                return JSONObject.transaction(entries).bytes
            }
            let done = try await BundleProcessor(reader.records, request).process(bundle)
            if case .written(let outcome) = done.entries.last { id = outcome.row?.fhirID }
        }
        let summary = GenomeSummary(
            id: id ?? "", sample: genome.sample, assembly: genome.assembly,
            variantCount: genome.variants.count)
        return AddedGenome(
            genome: summary, created: known == nil, noCalls: genome.noCalls,
            warnings: genome.warnings)
    }
}

/// Reads a patient's genomes and variants as the caller sees them.
package struct GenomeReader: Sendable {
    let reader: RecordReader

    package init(_ reader: RecordReader) { self.reader = reader }

    /// A Patient to whose record a genome may be added.
    func genomeSubject(_ id: String) async throws -> StoredVersion {
        let patient = try await reader.read(type: "Patient", id: id)
        // A copy is destroyed when its share ends, and would leave the genome without a patient.
        guard patient.sidecar.origin == nil else {
            throw NodeError(
                .conflict, "this patient record belongs to another member",
                hint: "register the patient here first")
        }
        return patient
    }

    /// Whether a patient has a current genome that the caller may read.
    package func hasGenome(of patient: VersionRow) async throws -> Bool {
        try await !genomes(of: patient).isEmpty
    }

    /// A patient's current genomes that the caller may read, the oldest first.
    func genomes(of patient: VersionRow, digest: Digest? = nil) async throws -> [GenomeRecord] {
        let pairs =
            [
                ("patient", patient.fhirID), ("status", "current"), ("_sort", "_lastUpdated"),
                ("category", "\(GenomeRecord.system)|\(GenomeRecord.category)"), ("_count", "100"),
            ] + (digest.map { [("identifier", "\(GenomeRecord.system)|\($0)")] } ?? [])
        let query = try reader.records.index.parsing {
            try SearchQuery(type: "DocumentReference", parameters: pairs, known: $0)
        }
        return try await reader.search(query).versions.map(GenomeRecord.init)
    }

    /// The variants that overlap a region; all of them without one.
    func variants(of patient: VersionRow, in region: Region?, offset: Int, count: Int) async throws
        -> VariantPage
    {
        let genomes = try await genomes(of: patient)
        var page = VariantPage(genomes: genomes.map(\.summary))
        var skipped = 0
        for genome in genomes {
            for block in genome.blocks(in: region) {
                let binary = try await reader.read(type: "Binary", id: block.binary)
                let found = try GenomeRecord.variants(in: binary, region)
                let wanted = found.dropFirst(offset - skipped)
                skipped += found.count - wanted.count
                let room = count - page.variants.count
                page.variants += wanted.prefix(room).map { VariantPage.Row($0, of: genome) }
                guard wanted.count > room else { continue }
                page.next = offset + count
                return page
            }
        }
        return page
    }
}

extension GenomeRecord {
    var summary: GenomeSummary {
        GenomeSummary(id: id, sample: sample, assembly: assembly, variantCount: variantCount)
    }
}

extension VariantPage.Row {
    static let headings = [
        "Position", "Reference", "Alternate", "Type", "Genotype", "Zygosity", "Filter", "Depth",
        "ID", "Assembly",
    ]

    fileprivate init(_ call: Variant, of genome: GenomeRecord) {
        func number(_ text: String?) -> Double? {
            text.flatMap { Double($0) }.flatMap { $0.isFinite ? $0 : nil }
        }
        self.init(
            genome: genome.id, assembly: genome.assembly, chromosome: call.chromosome,
            position: call.position, end: call.end, reference: call.reference,
            alternate: call.alternate, type: call.type, genotype: call.genotype,
            zygosity: call.zygosity, id: call.id, filter: call.filter,
            quality: number(call.quality), depth: number(call.depth),
            genotypeQuality: number(call.genotypeQuality))
    }

    /// Under `headings`, with long values cut.
    var cells: [String] {
        let place = "\(chromosome):\(position)" + (alternate.hasPrefix("<") ? "-\(end)" : "")
        let cells: [String?] = [
            reference, alternate, type, genotype, zygosity, filter,
            depth.map { Int(exactly: $0)?.description ?? "\($0)" }, id, assembly?.rawValue,
        ]
        return [place] + cells.map { $0 ?? "." }.map { $0.count > 24 ? $0.prefix(23) + "…" : $0 }
    }
}

/// Gives a moved genome a file with its variants alone. The header and the sample's name of the
/// original may name the former patient.
extension GenomeService: Refiler {
    func refiles(_ stored: StoredVersion) throws -> Bool {
        try stored.row.type == "DocumentReference" && !GenomeRecord(stored).blocks.isEmpty
    }

    func refile(_ refiling: inout Refiling) async throws {
        let turn = await turns.take(["files"])
        defer { turn.end() }
        let records = refiling.records
        let record = try GenomeRecord(refiling.stored)
        var variants: [Variant] = []
        for block in record.blocks {
            // Without all of its blocks, the genome stays withheld.
            guard let row = try records.index.current(type: "Binary", fhirID: block.binary),
                !row.deleted
            else { return }
            variants += try GenomeRecord.variants(
                in: try await records.open(row, for: .rewrite), nil)
        }
        var entries = try await BlockingPool.run { [variants] in
            let genome = Genome(anonymous: variants, assembly: record.assembly)
            return try GenomeRecord.entries(of: genome, patient: "")
        }
        let fresh = try entries.removeLast().parsed()["resource"]
        let document = try refiling.stored.parsed()
        let foreign = document.items("extension").filter {
            $0["url"]?.string?.hasPrefix(GenomeRecord.system + ":") != true
        }
        let next = document.setting([
            "extension": foreign + (fresh?.items("extension") ?? []), "content": fresh?["content"],
        ])
        try await refiling.commit(
            next, dropping: refiling.files.sorted().map { "Binary/\($0)" },
            adding: entries, contents: [:])
    }
}

extension GenomeService: VariantSource {
    func copies(of markers: [MarkerVariant], in patient: VersionRow, _ reader: RecordReader)
        async throws -> [(genome: Identifier, copies: Int)]
    {
        var found: [(genome: Identifier, copies: Int)] = []
        for genome in try await GenomeReader(reader).genomes(of: patient) {
            var copies = 0
            for marker in markers {
                for position in Set(
                    zip(Assembly.allCases, marker.positions).filter {
                        genome.assembly ?? $0.0 == $0.0
                    }.map(\.1))
                {
                    let region = Region(
                        chromosome: Chromosome.name(marker.chromosome), first: position,
                        last: position)
                    for block in genome.blocks(in: region) {
                        for call in try await GenomeRecord.variants(
                            in: reader.read(type: "Binary", id: block.binary), region)
                        where call.hasPassed && call.reference == marker.reference
                            && call.alternate == marker.alternate
                        {
                            copies += ["homozygous", "hemizygous"].contains(call.zygosity) ? 2 : 1
                        }
                    }
                }
            }
            if let row = try reader.records.index.current(
                type: "DocumentReference", fhirID: genome.id)
            {
                found.append((row.record, copies))
            }
        }
        return found
    }
}
