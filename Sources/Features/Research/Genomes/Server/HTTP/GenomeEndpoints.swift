package import CairnKit

extension GenomesFeature: EndpointProvider {
    static let add = Route<NoBody, AddedGenome>(.post, "/api/v1/patients/{id}/genomes")
    static let variants = Route<NoBody, VariantPage>(.get, "/api/v1/patients/{id}/variants")

    package static let endpoints: [Endpoint] = routes + form + beaconEndpoints

    private static let routes: [Endpoint] = [
        Endpoint(
            add, name: "addGenome", permission: .roles(Permissions.treating), traits: [.onRecords],
            documentation: APIOperation(
                summary: "Store one sample of a VCF file, plain or gzip, as a patient's genome.",
                query: [
                    .init(
                        name: "sample", summary: "The patient's sample, if the file has several.",
                        schema: APISchema.string),
                    .init(
                        name: "assembly", summary: "GRCh37 or GRCh38, if the header does not say.",
                        schema: APISchema.string),
                ], body: [(Response.octets, APISchema.binary)],
                answers: [200, 201].map {
                    ($0, [(APIOperation.json, APISchema.of(AddedGenome.self))])
                },
                problems: [404, 409, 410, 413, 422])
        ) { try await GenomeHandler($0).add() },
        .json(
            variants, name: "listVariants",
            permission: .roles(Permissions.treating.union([.patient, .guardian])),
            traits: [.onRecords], summary: "List a patient's variants by position.",
            query: [
                .init(
                    name: "region", summary: "Such as 17:43044295-43125483; 1-based, inclusive.",
                    schema: APISchema.string),
                .init(name: "offset", summary: "A page's `next`.", schema: APISchema.count),
                .init(
                    name: "count", summary: "The size of a page.",
                    schema: APISchema.number(1, VariantPage.countMax)),
            ], problems: [404, 409, 410], ignoring: .unknownParameters
        ) { try await GenomeHandler($0).variants() },
        .page(
            "/patients/{id}/variants", name: "variantsPage",
            permission: .rolesOrOwnRecord(Permissions.treating),
            summary: "A patient's variants as a table."
        ) { try await GenomeHandler($0).variantsPage() }.translatedForPatients,
    ]

    private static let form = Endpoint.form(
        "/new-genome/{id}", name: "genomeForm", permission: .roles(Permissions.treating),
        summary: "Upload a patient's VCF file."
    ) { try await GenomeHandler($0).genomeForm() }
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

/// Answers the API and the pages of genomes.
struct GenomeHandler: RouteHandler {
    let context: RouteContext

    /// POST /api/v1/patients/{id}/genomes
    fileprivate func add() async throws -> Response {
        let values = try call.values(among: ["sample", "assembly"])
        let assembly = try values["assembly"].map(Assembly.init(named:))
        let reader = try reader
        let patient = try await GenomeReader(reader).genomeSubject(call.argument(0)).row
        let request = WriteRequest(caller: try caller, reader: reader)
        let added = try await call.body.collect(limitBytes: GenomeLimits.fileBytesMax) {
            try await node.genomes.add(
                $0, sample: values["sample"], assembly: assembly, to: patient, reader, request)
        }
        return try .json(encoding: added, status: added.created ? .created : .ok)
    }

    /// GET /api/v1/patients/{id}/variants
    fileprivate func variants() async throws -> VariantPage {
        let values = try call.values(among: ["region", "offset", "count"])
        let reader = try reader
        return try await GenomeReader(reader).variants(
            of: try await reader.read(type: "Patient", id: call.argument(0)).row,
            in: try values["region"].map { try Region($0) },
            offset: try values.number("offset", in: 0...Int(Int32.max)) ?? 0,
            count: try values.number("count", in: 1...VariantPage.countMax)
                ?? VariantPage.countDefault)
    }
}
