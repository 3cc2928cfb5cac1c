import CairnKit

/// A stored genome: a DocumentReference of the genetic class. It names the VCF file, and Binary
/// resources with the variants in blocks, so that a search opens only those of its region.
struct GenomeRecord: Sendable {
    struct Block: Sendable {
        /// One for each contig in it.
        let regions: [Region]
        /// The id of its Binary.
        let binary: String
    }

    /// The system of the category and of the identifier, and the start of the extensions' URLs.
    static let system = "urn:cairn:genome"
    static let category = "variants"
    /// A search reads a whole block, and each block is a record. An exome has 50.
    static let blockVariantsMax = 2_000
    /// A block ends early when long alleles fill it, and may exceed this size by its last line.
    private static let blockBytes = 256 << 10

    let id: String
    let sample: String?
    let assembly: Assembly?
    let variantCount: Int
    let blocks: [Block]

    /// Any author can write such a resource, so nothing in it is relied on.
    init(_ stored: StoredVersion) throws {
        let resource = try stored.parsed()
        func value(_ name: String) -> String? {
            resource.extensions("\(Self.system):\(name)").first?.choiceValue?.value.scalarText
        }
        id = stored.row.fhirID
        sample = value("sample")
        assembly = value("assembly").flatMap { Assembly(rawValue: $0) }
        variantCount = value("variant-count").flatMap { Int($0) } ?? 0
        blocks = resource.extensions("\(Self.system):block").compactMap { block in
            guard let regions = block.extensions("regions").first?["valueString"]?.string,
                let url = block.extensions("variants").first?["valueAttachment"]?["url"]?.string,
                let file = Attachments.file(at: url)
            else { return nil }
            return Block(
                regions: regions.split(separator: " ").compactMap { Region(stored: $0) },
                binary: file.id)
        }
    }

    /// The blocks that may hold variants of a region.
    func blocks(in region: Region?) -> [Block] {
        blocks.filter { block in region.map { block.regions.contains(where: $0.overlaps) } ?? true }
    }

    /// The variants of a block's Binary that overlap a region.
    static func variants(in binary: StoredVersion, _ region: Region?) throws -> [Variant] {
        guard let data = (try? JSONDocument(parsing: binary.content))?.root["data"]?.string,
            let text = try? Gzip.decompress(
                Base64.decode(data) ?? [], limitBytes: blockBytes + 2 * GenomeLimits.lineBytesMax)
        else {
            throw NodeError(
                .conflict, "\(binary.row.reference) is no longer a block of variants",
                hint: "erase the genome's DocumentReference, and add the file again")
        }
        return Lines(text[...]).compactMap { Variant(line: $0.text, in: region) }
    }

    // MARK: Writing

    /// Transaction entries, with the DocumentReference last. Blocking.
    ///
    /// - Parameter original: the file's Binary, where the transaction has one already.
    static func entries(of genome: Genome, patient: String, original: String? = nil) throws
        -> [JSONObject]
    {
        var entries: [JSONObject] = []
        func attach(_ bytes: [UInt8], _ type: String) -> String {
            let url = "urn:uuid:00000000-0000-4000-8000-\(700_000_000_000 + entries.count)"
            let binary = JSONObject(["contentType": type, "data": Base64.encode(bytes)])
            entries.append(.creating("Binary", binary, fullURL: url))
            return url
        }
        var extensions = [JSONObject]()
        func extend(_ name: String, _ key: String, _ value: (any JSONWritable)?) {
            guard let value else { return }
            var element = JSONObject(["url": "\(system):\(name)"])
            element.add(key, value)
            extensions.append(element)
        }
        extend("sample", "valueString", genome.sample)
        extend("assembly", "valueCode", genome.assembly?.rawValue)
        extend("variant-count", "valueInteger", genome.variants.count)
        var rest = genome.variants[...]
        while !rest.isEmpty {
            let (text, regions) = block(from: &rest)
            let url = attach(try Gzip.compress(text), "application/gzip")
            let table = JSONObject(["contentType": "application/gzip", "url": url])
            let parts = [
                JSONObject(["url": "regions", "valueString": regions]),
                JSONObject(["url": "variants", "valueAttachment": table]),
            ]
            extend("block", "extension", parts)
        }
        let isCompressed = VCFFile.isCompressed(genome.file)
        let type = isCompressed ? "application/gzip" : "text/plain"
        let file = JSONObject([
            "contentType": type, "url": original ?? attach(genome.file, type),
            "size": genome.file.count, "title": isCompressed ? "genome.vcf.gz" : "genome.vcf",
        ])
        return entries + [document(genome, patient, extensions, file)]
    }

    private static func document(
        _ genome: Genome, _ patient: String, _ extensions: [JSONObject], _ file: JSONObject
    ) -> JSONObject {
        let label = JSONObject.coding("http://terminology.hl7.org/CodeSystem/v3-ActCode", "GDIS")
        return .creating(
            "DocumentReference",
            JSONObject([
                "meta": JSONObject(["security": [label]]), "extension": extensions,
                "identifier": [JSONObject.identifier(system, "\(genome.digest)")],
                "status": "current",
                "type": JSONObject.concept(
                    "http://loinc.org", "51969-4", "Genetic analysis report"),
                "category": [JSONObject.concept(system, category, "Genetic variants")],
                "subject": JSONObject.reference(patient), "description": "Genetic variants (VCF)",
                "content": [JSONObject(["attachment": file])],
            ]))
    }

    /// Takes one block from sorted variants.
    private static func block(from rest: inout ArraySlice<Variant>) -> (
        text: [UInt8], regions: String
    ) {
        var text = [UInt8]()
        var regions = [Region]()
        var count = 0
        while count < blockVariantsMax, text.count < blockBytes, let variant = rest.popFirst() {
            text += variant.line.utf8
            count += 1
            if let last = regions.last, last.chromosome == variant.chromosome {
                regions[regions.count - 1].last = max(last.last, variant.end)
            } else {
                regions.append(variant.region)
            }
        }
        return (text, regions.map(\.description).joined(separator: " "))
    }
}

extension Region {
    /// Reads `description`.
    fileprivate init?(stored text: Substring) {
        guard let colon = text.lastIndex(of: ":") else { return nil }
        let ends = text[colon...].dropFirst().split(separator: "-").compactMap { Int($0) }
        guard ends.count == 2 else { return nil }
        self.init(chromosome: String(text[..<colon]), first: ends[0], last: ends[1])
    }
}
