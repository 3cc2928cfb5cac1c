import CairnKit
import DocumentExchangeParser

extension Call {
    /// The base URL for MHD systems.
    var mhdBase: String { fhirBase + "/mhd" }

    /// A resource whose attachments have absolute URLs, which ITI-68 fetches as they are.
    func withAbsoluteURLs(_ resource: JSONView) -> [UInt8] {
        resource.relinked { key, link in
            guard key == "url", case .relative = ReferenceTarget(link) else { return nil }
            return "\(fhirBase)/\(link)"
        }
    }
}

/// `/fhir/mhd`, apart from searches.
extension ExchangeHandler {
    /// ITI-65.
    func provideDocumentBundle() async throws -> Response {
        try call.fhirParameters().requireOnly([])
        try ContentNegotiation.requireJSONBody(call)
        return try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax) { body in
            let sent = try ProvideBundle.entries(
                in: body, bases: [ServerBase(call.mhdBase), call.serverBase])
            do {
                let (outcomes, warnings) = try await submit(
                    sent, by: .mhd, body: body,
                    options: [SubmissionImporter.baseOption: call.fhirBase])
                return Response.json(Self.response(outcomes, warnings), isFHIR: true)
            } catch let error as RegistryError {
                return Response.json(
                    Self.outcome([error]).bytes, status: .unprocessableContent, isFHIR: true)
            }
        }
    }

    func mhdRead() async throws -> Response {
        let type = try call.resourceType()
        let id = try call.resourceID()
        guard type != "Binary" else {
            return try await handlers.binary(try await reader.file(id: id), call)
        }
        try call.fhirParameters().requireOnly([])
        let found = try Registered(try await reader.read(type: type, id: id))
        return Response.json(
            call.withAbsoluteURLs(found.json), isFHIR: true, headers: [.eTag: found.row.etag])
    }

    func mhdCapabilities() throws -> Response {
        let resources = [Registry.document, Registry.list].map { type in
            let parameters = MHDSearch.parameters(of: type).map {
                JSONObject(["name": $0.name, "type": $0.kind])
            }
            return JSONObject([
                "type": type,
                "interaction": ["read", "search-type"].map { JSONObject(["code": $0]) },
                "searchParam": parameters,
            ])
        }
        let rest = JSONObject([
            "mode": "server", "resource": resources,
            "interaction": [JSONObject(["code": "transaction"])],
        ])
        let statement = JSONObject([
            "resourceType": "CapabilityStatement", "status": "active",
            "date": Instant.format(Int64(clamping: handlers.startedMs)), "kind": "instance",
            "instantiates": ["Recipient", "Responder"].map {
                "\(MHD.root)/CapabilityStatement/IHE.MHD.Document\($0)"
            },
            "implementation": JSONObject(["description": "Cairn, IHE MHD", "url": call.mhdBase]),
            "fhirVersion": "4.0.1", "format": ["json", "xml"], "rest": [rest],
        ])
        return try handlers.capabilityResponse(call) { statement.bytes }
    }

    private static func response(
        _ outcomes: [Submission.Outcome], _ warnings: [RegistryError]
    ) -> [UInt8] {
        var writer = BundleWriter(.transactionResponse)
        for (place, outcome) in outcomes.enumerated() {
            let response = BundleWriter.Response(
                status: outcome.isCreated ? "201 Created" : "200 OK",
                location: outcome.row?.reference, etag: outcome.row?.etag,
                lastModifiedMs: outcome.row?.lastUpdatedMs,
                outcome: place == 0 && !warnings.isEmpty ? Self.outcome(warnings).bytes : nil)
            writer.append(BundleWriter.Entry(response: response))
        }
        return writer.finish()
    }

    private static func outcome(_ errors: [RegistryError]) -> JSONObject {
        let issues = errors.map { error in
            JSONObject([
                "severity": error.isWarning ? "warning" : "error", "code": "processing",
                "details": JSONObject(["coding": [JSONObject(["code": error.code.rawValue])]]),
                "diagnostics": error.sentence,
            ])
        }
        return JSONObject(["resourceType": "OperationOutcome", "issue": issues])
    }
}
