import CairnKit
import ClaimRules
import InsuranceContract

/// Answers the FHIR reads and searches that `ReceivedClaims` computes.
struct ReceivedClaimSource: InsurancePart, ComputedResourceSource {
    let insurance: InsuranceService

    func read(_ context: RouteContext) async throws -> Response? {
        try await ReceivedClaims(context, insurance, for: .read)?.read()
    }

    func search(_ context: RouteContext, query: String) async throws -> Response? {
        try await ReceivedClaims(context, insurance, for: .search)?.search(query)
    }
}

/// An insurer's claims and its answers under `/fhir`, computed from its case files.
private struct ReceivedClaims {
    private typealias Case = (id: Identifier, entry: WireInsuranceEntry)

    /// How many claims are batched when providers are asked whether their bills are permitted.
    private static let casesAtOnce = 100

    private let call: Call
    private let service: InsuranceService
    private let reader: RecordReader
    private let type: String

    /// `nil` unless an officer asks for one of the three types, for the purpose of payment.
    init?(
        _ context: RouteContext, _ service: InsuranceService,
        for interaction: TokenScope.Interactions
    ) throws {
        let type = context.call.argument(0)
        let reader = try context.reader
        guard ["Claim", "ClaimResponse", "ExplanationOfBenefit"].contains(type),
            service.parties.isOfficer(reader), reader.request.purpose == .hpaymt,
            try reader.request.caller.scope?.allows(type, interaction, isPatients: false) ?? true
        else { return nil }
        call = context.call
        self.service = service
        self.reader = reader
        self.type = type
    }

    func read() async throws -> Response? {
        guard let (id, entry) = try service.ledger.find(call.resourceID(), isPolicy: false),
            try await service.decider.file(id, entry) != nil,
            case let view = try await service.viewer.claim(reader, "\(id)"),
            let resource = try resource(view)
        else { return nil }
        let json = try served(resource, view).document.bytes
        return .json(
            try call.fhirParameters().subsetOfRead()?.apply(to: json) ?? json, isFHIR: true)
    }

    /// Newest first. A page looks at no more than `listMax` claims.
    func search(_ text: String) async throws -> Response {
        let query = try parse(text)
        var rest = try service.cases.ids { $0.isClaim() && $0.isReceived }[...]
        if let cursor = query.cursor {
            guard let place = Identifier(hex: cursor).flatMap(rest.firstIndex(of:)) else {
                throw OperationInput.malformed("_cursor", expected: "as in a page's next link")
            }
            rest = rest[place...]
        }
        let (end, count) =
            query.isCountOnly
            ? (Int.max, Int.max) : (rest.startIndex + ClaimViewer.listMax, query.count)
        let subset = ResourceSubset(summary: query.summary, elements: query.elements, mode: .match)
        var entries = [BundleWriter.Entry]()
        var total = 0
        while !rest.isEmpty, rest.startIndex < end, total < count {
            var cases = [CaseEntry]()
            for id in rest.prefix(Self.casesAtOnce) {
                cases.append((id, try await service.ledger.entry(id)))
            }
            let bills = try await service.withholder.withheldBills(
                among: cases, atMost: cases.count, from: reader)
            for one in cases where total < count {
                rest.removeFirst()
                guard let json = try await match(one, query, withheld: bills[one.id]) else {
                    continue
                }
                try service.citedCopies.note(
                    query.isCountOnly ? .listing : .opening, of: one.entry, reader)
                total += 1
                guard !query.isCountOnly else { continue }
                entries.append(
                    BundleWriter.Entry(
                        fullUrl: "\(call.fhirBase)/\(type)/\(one.id)",
                        resource: try subset?.apply(to: json) ?? json, searchMode: .match))
            }
        }
        if total == 0 { reader.trail.add(AccessNote(.listing, of: nil, nil)) }
        let links = SearchLinks(base: "\(call.fhirBase)/\(type)", query: text)
        var writer = BundleWriter(
            .searchset, total: query.cursor == nil && rest.isEmpty ? total : nil,
            selfLink: links.own, nextLink: rest.first.map { links.next("\($0)") },
            capacityBytes: 64 << 10)
        for entry in entries { writer.append(entry) }
        return .json(writer.finish(), isFHIR: true)
    }

    private func parse(_ text: String) throws -> SearchQuery {
        try reader.records.index.parsing { _ in
            let parameters = FHIRParameters(try QueryString.pairs(text))
            try ContentNegotiation.requireJSON(call, format: parameters.format)
            let pairs = SearchQuery.withoutEmpty(parameters.rest)
            for name in ["_sort", "_include", "_revinclude", "_lastUpdated"]
            where pairs.contains(where: { $0.name.hasPrefix(name) }) {
                throw NodeError(
                    .badRequest, "\(name) is not supported for an insurer's claims",
                    hint: "they are listed newest first; select them by created or status")
            }
            let query = try SearchQuery(type: type, parameters: pairs)
            try query.requireSelfContained()
            return query
        }
    }

    /// Criteria see only what the officer may see, and references also as the provider wrote them.
    private func match(_ one: Case, _ query: SearchQuery, withheld: WithheldRecord.Reason?)
        async throws -> [UInt8]?
    {
        guard let file = try await service.decider.file(one.id, one.entry) else { return nil }
        var view = try service.viewer.view(
            one.id, one.entry, claim: file.submission.claim.content, outcome: file.outcome)
        if let withheld { try view.withholdServices(because: withheld) }
        guard let resource = try resource(view) else { return nil }
        let served = try served(resource, view)
        let entries = [resource, served].flatMap {
            SearchIndexer.entries(of: $0, id: view.id, timeMs: Int64(clamping: view.submittedMs))
        }
        return query.matches(entries) ? served.document.bytes : nil
    }

    private func resource(_ view: ClaimView) throws -> JSONView? {
        switch type {
        case "Claim":
            let claim = try view.resource
            let provider: any JSONWritable =
                claim["provider"] ?? JSONObject(["display": view.provider])
            return try claim.setting([
                "id": view.id, "status": view.status == .cancelled ? "cancelled" : "active",
                "provider": provider,
            ]).parsed()
        case "ClaimResponse": return try view.claimResponse().parsed()
        default:
            return try view.adjudication.map {
                try view.resources().explanationOfBenefit($0).parsed()
            }
        }
    }

    /// The provider's ids would name other records here, so its references become logical ones.
    private func served(_ resource: JSONView, _ view: ClaimView) throws -> JSONView {
        let contained = resource.items("contained").compactMap { $0["id"]?.string }.map { "#" + $0 }
        let kept = try resource.references.filter {
            try contained.contains($0)
                || $0.hasPrefix("Claim/") && service.ledger.find($0, isPolicy: false) != nil
        }
        let redacted = JSONObject([
            "system": "http://terminology.hl7.org/CodeSystem/v3-ObservationValue",
            "code": "REDACTED",
        ])
        let labels = (resource["meta"]?.items("security") ?? []).map { JSONObject(copying: $0) }
        let named = resource.setting([
            "meta": JSONObject(["security": labels + (view.withheldWords == nil ? [] : [redacted])]
            ),
            "patient": view.patientName.isEmpty
                ? resource["patient"]?.setting([:])
                : resource["patient"]?.setting(["display": view.patientName]),
        ])
        var writer = JSONWriter()
        Rewritten(value: try named.parsed(), targets: Dictionary(zip(kept, kept)) { $1 })
            .write(to: &writer)
        return try JSONDocument(parsing: writer.bytes).root
    }
}
