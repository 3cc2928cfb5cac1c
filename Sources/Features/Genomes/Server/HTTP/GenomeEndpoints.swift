import AccessPolicy
import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import RecordStore

extension GenomesFeature: EndpointProvider {
    package static let endpoints: [Endpoint] =
        [
            Endpoint(
                .post, "/api/v1/patients/{id}/genomes", name: "addGenome",
                permission: .roles(Permissions.treating), traits: [.onRecords],
                documentation: .addGenome
            ) { try await $0.addGenome($1) },
            Endpoint(
                .get, "/api/v1/patients/{id}/variants", name: "listVariants",
                permission: .roles(Permissions.treating.union([.patient, .guardian])),
                traits: [.onRecords], documentation: .listVariants
            ) { try await $0.listVariants($1) },
            Endpoint(
                .get, "/patients/{id}/variants", name: "variantsPage",
                permission: .rolesOrOwnRecord(Permissions.treating), traits: [.page, .onRecords],
                documentation: .page("A patient's variants as a table.", problems: [404, 409, 410])
            ) { try await $0.variantsPage($1) },
        ]
        + Endpoint.form(
            "/new-genome/{id}", name: "genomeForm", permission: .roles(Permissions.treating),
            summary: "Upload a patient's VCF file."
        ) { try await $0.genomeForm($1) } + beaconEndpoints
}

extension Call {
    /// The query's values that are not empty.
    func values(among names: [String]) throws -> [String: String] {
        try parameters().reduce(into: [:]) { values, pair in
            guard names.contains(pair.name), values[pair.name] == nil else {
                throw NodeError(
                    .badRequest, "the parameter \"\(pair.name.prefix(40))\" is unknown or repeated",
                    hint: "the parameters are " + names.joined(separator: ", "))
            }
            if !pair.value.isEmpty { values[pair.name] = pair.value }
        }
    }
}

extension [String: String] {
    /// A whole number of a query.
    func number(_ name: String, in range: ClosedRange<Int>) throws -> Int? {
        guard let text = self[name] else { return nil }
        guard let number = Int(text), range.contains(number) else {
            throw NodeError(
                .badRequest,
                "\(name) must be one whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }
}

extension Handlers {
    /// POST /api/v1/patients/{id}/genomes
    fileprivate func addGenome(_ call: Call) async throws -> Response {
        let values = try call.values(among: ["sample", "assembly"])
        let assembly = try values["assembly"].map(Assembly.init(named:))
        let reader = try reader(call)
        let patient = try await reader.genomeSubject(call.argument(0)).row
        let request = WriteRequest(caller: try call.requireCaller(), reader: reader)
        let added = try await call.body.collect(limitBytes: GenomeLimits.fileBytesMax) {
            try await node.genomes.add(
                $0, sample: values["sample"], assembly: assembly, to: patient, reader, request)
        }
        return .json(try added.jsonBytes, status: added.created ? .created : .ok, isFHIR: false)
    }

    /// GET /api/v1/patients/{id}/variants
    fileprivate func listVariants(_ call: Call) async throws -> Response {
        let values = try call.values(among: ["region", "offset", "count"])
        let reader = try reader(call)
        let page = try await reader.variants(
            of: try await reader.read(type: "Patient", id: call.argument(0)).row,
            in: try values["region"].map { try Region($0) },
            offset: try values.number("offset", in: 0...Int(Int32.max)) ?? 0,
            count: try values.number("count", in: 1...VariantPage.countMax)
                ?? VariantPage.countDefault)
        return .json(try page.jsonBytes, isFHIR: false)
    }
}

extension APIOperation {
    private static let genome = APISchema.object([
        ("id", APISchema.string), ("sample?", APISchema.string), ("assembly?", APISchema.string),
        ("variantCount", APISchema.integer),
    ])

    fileprivate static var addGenome: APIOperation {
        let added = APISchema.object([
            ("genome", genome), ("created", APISchema.flag), ("noCalls", APISchema.count),
            ("warnings", APISchema.list(APISchema.string)),
        ])
        return APIOperation(
            summary: "Store one sample of a VCF file, plain or gzip, as a patient's genome.",
            query: [
                Parameter(
                    name: "sample", summary: "The patient's sample, if the file has several.",
                    schema: APISchema.string),
                Parameter(
                    name: "assembly", summary: "GRCh37 or GRCh38, if the header does not say.",
                    schema: APISchema.string),
            ], body: [("application/octet-stream", APISchema.binary)],
            answers: [(200, [(json, added)]), (201, [(json, added)])],
            problems: [404, 409, 410, 413, 422])
    }

    fileprivate static var listVariants: APIOperation {
        let number = JSONTree.object([("type", .text("number"))])
        let texts = [
            "genome", "assembly?", "chromosome", "reference", "alternate", "type", "genotype",
            "zygosity", "id?", "filter?",
        ]
        let numbers = ["position", "end", "quality?", "depth?", "genotypeQuality?"]
        let variant = APISchema.object(
            texts.map { ($0, APISchema.string) } + numbers.map { ($0, number) })
        return one(
            "List a patient's variants by position.", json,
            APISchema.object([
                ("genomes", APISchema.list(genome)), ("variants", APISchema.list(variant)),
                ("next?", APISchema.count),
            ]),
            query: [
                Parameter(
                    name: "region", summary: "Such as 17:43044295-43125483; 1-based, inclusive.",
                    schema: APISchema.string),
                Parameter(name: "offset", summary: "A page's `next`.", schema: APISchema.count),
                Parameter(
                    name: "count", summary: "The size of a page.",
                    schema: APISchema.number(1, VariantPage.countMax)),
            ], problems: [404, 409, 410])
    }
}
