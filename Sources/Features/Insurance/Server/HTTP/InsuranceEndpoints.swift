import AccessPolicy
import FHIR
import FHIRAPI
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport
import Synchronization

extension InsuranceFeature: EndpointProvider {
    package static let endpoints: [Endpoint] =
        operations + claimRoutes + policyRoutes + InsurancePages.endpoints

    package static func prepare(_ handlers: Handlers) {
        handlers.node.insurance.proofs.withLock { $0 = handlers.node.proofs }
    }

    private static let staff = Permissions.Rule.roles(Permissions.authors)
    private static let officers = Permissions.Rule.roles([.insurerOfficer])
    private static let patients = Permissions.Rule.roles([.patient, .guardian])
    private static let parties = Permissions.Rule.roles(
        Permissions.authors.union([.insurerOfficer, .patient, .guardian]))

    private static let operations = [
        operation(
            "Claim", name: "submitClaim",
            "Submits a Claim, alone or in a Bundle or Parameters, to its insurer. Answers with the "
                + "ClaimResponse, or with a Bundle of them for several claims."
        ) { service, reader, call, body, insurer in
            let responses = try await service.submit(
                reader, body: body, insurer: insurer, idempotencyKey: call.header(.idempotencyKey),
                base: call.serverBase
            ).map { try $0.claimResponse() }
            guard responses.count > 1 else { return responses.flatMap(\.bytes) }
            return JSONObject([
                "resourceType": "Bundle", "type": "collection",
                "entry": responses.map { JSONObject(["resource": $0]) },
            ]).bytes
        },
        operation(
            "CoverageEligibilityRequest", name: "checkEligibility",
            "Asks the insurer whether a patient's policy is in force, and what it covers."
        ) { service, reader, call, body, insurer in
            try await service.eligibility(reader, body, insurer: insurer, base: call.serverBase)
        },
    ]

    private static let claimRoutes = [
        route(
            .get, "claims", name: "listClaims", parties,
            "The newest claims that the caller may see.", query: ["status", "patient", "count"]
        ) { request in
            let views = try await request.service.claims(
                request.reader, status: try request.statuses(),
                patient: request.query.value("patient"), limit: try request.count())
            return try list("claims", views.map { try $0.json(isWhole: false) })
        },
        claim(.get, "", name: "readClaim", parties, "A claim with its decision and history.") {
            try await $0.service.claim($0.reader, $0.id)
        },
        claim(
            .post, "/decision", name: "decideClaim", officers,
            "Decides on a claim that is pending, appealed or disputed.",
            fields: ["approve", "lines", "amount", "asBilled", "note"]
        ) { try await $0.service.decide($0.reader, $0.id, try await $0.review()) },
        claim(
            .post, "/payment", name: "payClaim", officers,
            "Signs, as the payer, for the amount that is due.", fields: ["reference", "amount"]
        ) {
            try await $0.service.pay(
                $0.reader, $0.id, reference: try $0.text("reference") ?? "",
                amount: try $0.text("amount"))
        },
        claim(
            .post, "/confirmation", name: "confirmClaimPayment", staff,
            "Signs, as the payee, that the payment has arrived."
        ) { try await $0.service.confirmPayment($0.reader, $0.id) },
        claim(
            .post, "/cancellation", name: "cancelClaim", staff, "Cancels a claim that was not paid."
        ) { try await $0.service.cancel($0.reader, $0.id) },
        claim(
            .post, "/appeal", name: "appealClaim", patients, "Appeals against a decision.",
            fields: ["text"]
        ) { try await $0.service.appeal($0.reader, $0.id, text: try $0.text("text") ?? "") },
        claim(
            .post, "/dispute", name: "disputeClaim", patients,
            "Disputes a service that the patient never received.", fields: ["text"]
        ) { try await $0.service.dispute($0.reader, $0.id, text: try $0.text("text") ?? "") },
        Endpoint(
            .get, "/api/v1/claims/{id}/proofs/{n}", name: "proveClaim", permission: officers,
            traits: [.onRecords],
            documentation: .one(
                "The proof of a claim (0) or of a record that it cites (from 1).", Response.octets,
                APISchema.binary, problems: [404, 503])
        ) { handlers, call in
            try handlers.requireNoQuery(call)
            let proof = try await handlers.node.insurance.proof(
                try handlers.reader(call), call.argument(0), number: Int(call.argument(1)) ?? -1)
            return Response.bytes(proof, mediaType: Response.octets)
        },
    ]

    private static let policyRoutes = [
        route(.get, "insurers", name: "listInsurers", parties, "The network's insurers.") {
            list(
                "insurers",
                try $0.service.insurers().map { JSONObject(["id": "\($0.id)", "name": $0.name]) })
        },
        route(
            .get, "insurance-plans", name: "listInsurancePlans", parties, "An insurer's plans.",
            query: ["insurer"]
        ) {
            let plans = try await $0.service.plans($0.reader, insurer: $0.query.value("insurer"))
            return list("plans", try plans.map { try JSONDocument(parsing: $0.json).root })
        },
        route(
            .post, "insurance-plans", name: "saveInsurancePlan", officers,
            "Adds or replaces a plan (docs/reference/insurance-plans.md).", fields: nil
        ) { try await $0.service.savePlan($0.reader, $0.body).json },
        route(
            .get, "policies", name: "listPolicies", parties,
            "The newest policies that the caller may see.", query: ["patient", "count"]
        ) {
            let views = try await $0.service.policies(
                $0.reader, patient: $0.query.value("patient"), limit: try $0.count())
            return list("policies", views.map(\.json))
        },
        route(
            .post, "policies", name: "requestPolicy", staff,
            "Requests a policy for a patient. The insurer and the patient then sign it.",
            fields: ["patient", "insurer", "plan", "start", "end"]
        ) {
            let request = PolicyRequest(
                patient: try $0.required("patient"), insurer: try $0.required("insurer"),
                plan: try $0.text("plan") ?? InsurancePlan.standard.id, start: try $0.text("start"),
                end: try $0.text("end"))
            return try await $0.service.requestPolicy($0.reader, request).json.bytes
        },
        route(.get, "policies/{id}", name: "readPolicy", parties, "A policy with its terms.") {
            try await $0.service.policy($0.reader, $0.id).json.bytes
        },
        route(
            .post, "policies/{id}/issue", name: "issuePolicy", officers,
            "Signs a policy for the insurer."
        ) { try await $0.service.issuePolicy($0.reader, $0.id).json.bytes },
        route(
            .post, "policies/{id}/end", name: "endPolicy", parties,
            "Ends a policy today, or declines a request."
        ) { try await $0.service.endPolicy($0.reader, $0.id).json.bytes },
    ]

    // MARK: Building routes

    private static func parameters(_ names: [String]) -> [APIOperation.Parameter] {
        let summaries = [
            "insurer": "An insurer's name or id.", "patient": "A Patient's id.",
            "status": "Statuses, separated by commas; `queue` for all that await an officer.",
            "count": "The most to list, up to \(InsuranceService.listMax).",
        ]
        return names.map { .init(name: $0, summary: summaries[$0] ?? "", schema: APISchema.string) }
    }

    /// An array that is there also when it is empty.
    private static func list(_ name: String, _ items: [some JSONWritable]) -> [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.key(name)
        items.write(to: &writer)
        writer.endObject()
        return writer.bytes
    }

    private static func operation(
        _ type: String, name: String, _ summary: String,
        _ handler:
            @escaping @Sendable (InsuranceService, RecordReader, Call, [UInt8], String?)
            async throws -> [UInt8]
    ) -> Endpoint {
        let resource = [(type: "application/fhir+json", schema: APISchema.named("Resource"))]
        return Endpoint(
            .post, "/fhir/\(type)/$submit", name: name, permission: staff, traits: [.onRecords],
            documentation: APIOperation(
                summary: summary, query: parameters(["insurer"]), body: resource,
                answers: [(200, resource)],
                problems: [404, 406, 409, 410, 412, 413, 415, 422, 503, 507], form: .outcome)
        ) { handlers, call in
            let query = try call.fhirParameters()
            try query.requireOnly(["insurer"])
            try ContentNegotiation.requireJSONBody(call)
            let json = try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax) {
                try await handler(
                    handlers.node.insurance, try handlers.reader(call), call, $0,
                    query.value("insurer"))
            }
            return Response.json(json, isFHIR: true)
        }
    }

    private static func claim(
        _ method: HTTPRequest.Method, _ rest: String, name: String, _ permission: Permissions.Rule,
        _ summary: String, fields: [String] = [],
        _ handler: @escaping @Sendable (InsuranceRequest) async throws -> ClaimView
    ) -> Endpoint {
        route(method, "claims/{id}" + rest, name: name, permission, summary, fields: fields) {
            try await handler($0).json(isWhole: true).bytes
        }
    }

    /// - Parameter fields: of the body, which may be empty; `nil` if the handler reads it.
    private static func route(
        _ method: HTTPRequest.Method, _ path: String, name: String, _ permission: Permissions.Rule,
        _ summary: String, query: [String] = [], fields: [String]? = [],
        _ handler: @escaping @Sendable (InsuranceRequest) async throws -> [UInt8]
    ) -> Endpoint {
        let json = [(type: APIOperation.json, schema: APISchema.any)]
        let named = fields.flatMap { $0.isEmpty ? nil : " Fields: \($0.joined(separator: ", "))." }
        return Endpoint(
            method, "/api/v1/" + path, name: name, permission: permission, traits: [.onRecords],
            documentation: APIOperation(
                summary: summary + (named ?? ""), query: parameters(query),
                body: method == .post ? json : [], bodyIsRequired: false, answers: [(200, json)],
                problems: [404, 409, 410, 413, 422, 503, 507])
        ) { handlers, call in
            let parameters = FHIRParameters(try call.parameters())
            try parameters.requireOnly(Set(query))
            let answer = try await call.body.collect(limitBytes: InsurancePlan.bytesMax) { body in
                try await handler(
                    try InsuranceRequest(
                        handlers, call, query: parameters, body: body, fields: fields))
            }
            return Response.json(answer, isFHIR: false)
        }
    }
}
