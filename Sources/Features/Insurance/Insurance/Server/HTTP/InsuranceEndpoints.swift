package import CairnKit
import ClaimRules

extension InsuranceFeature: EndpointProvider {
    package static let endpoints: [Endpoint] =
        (operations + claimRoutes + policyRoutes + InsurancePages.pages).map {
            $0.method == .get ? $0 : $0.needingNetwork
        } + InsurancePages.forms.flatMap(\.needingNetwork) + InsurancePages.search

    package static func prepare(_ handlers: Handlers) {
        handlers.node.insurance.proofs.withLock { $0 = handlers.node.proofs }
    }

    private static let staff = Permissions.Rule.roles(Permissions.authors)
    private static let officers = Permissions.Rule.roles([.insurerOfficer])
    private static let patients = Permissions.Rule.roles([.patient, .guardian])
    private static let parties = Permissions.Rule.roles(
        Permissions.authors.union([.insurerOfficer, .patient, .guardian]))

    private static let problems = [404, 409, 410, 422, 503, 507]

    private static let insurer = APIOperation.Parameter(
        name: "insurer", summary: "An insurer's name or id.", schema: APISchema.string)
    private static let form = APIOperation.Parameter(
        name: "return",
        summary: "`bundle` for a Bundle with the responses and what they refer to, as in "
            + "Da Vinci PAS; `resource` by default.",
        schema: APISchema.string)
    private static let status = APIOperation.Parameter(
        name: "status",
        summary: "Statuses, separated by commas; `queue` for all that await an officer.",
        schema: APISchema.string)
    private static let listing: [APIOperation.Parameter] = [
        .init(name: "patient", summary: "A Patient's id.", schema: APISchema.string),
        .init(
            name: "count", summary: "The most to list, up to \(ClaimViewer.listMax).",
            schema: APISchema.string),
        .init(
            name: "after", summary: "The `next` of a full page, for the page after it.",
            schema: APISchema.string),
    ]

    private static func submission(_ summary: String, more: [APIOperation.Parameter] = [])
        -> APIOperation
    {
        let resource = [(type: "application/fhir+json", schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: summary, query: [insurer] + more, body: resource, answers: [(200, resource)],
            problems: [404, 406, 409, 410, 412, 413, 415, 422, 503, 507], form: .outcome)
    }

    private static let operations: [Endpoint] = [
        Endpoint(
            .post, "/fhir/Claim/$submit", name: "submitClaim", permission: staff,
            traits: [.onRecords],
            documentation: submission(
                "Submits a Claim, alone or in a Bundle or Parameters, to its insurer. Answers with "
                    + "the ClaimResponse, or with a Bundle of them for several claims.",
                more: [form])
        ) { try await InsuranceHandler($0).submit() },
        Endpoint(
            .post, "/fhir/CoverageEligibilityRequest/$submit", name: "checkEligibility",
            permission: staff, traits: [.onRecords],
            documentation: submission(
                "Asks the insurer whether a patient's policy is in force, and what it covers.")
        ) { try await InsuranceHandler($0).checkEligibility() },
    ]

    private typealias Routes = InsuranceRoutes

    private static let claimRoutes: [Endpoint] = [
        .json(
            Routes.claims, name: "listClaims", permission: parties, traits: [.onRecords],
            summary: "The newest claims that the caller may see.", query: [status] + listing,
            problems: problems
        ) { try await InsuranceHandler($0).claims() },
        Endpoint(
            Routes.claim, name: "readClaim", permission: parties, traits: [.onRecords],
            documentation: .json(
                "A claim with its decision and history.", Routes.claim, problems: problems)
        ) { try await InsuranceHandler($0).read() },
        Endpoint(
            Routes.decide, name: "decideClaim", permission: officers, traits: [.onRecords],
            documentation: .json(
                "Decides on a claim that is pending, appealed or disputed.", Routes.decide,
                problems: problems)
        ) { try await InsuranceHandler($0).decide() },
        Endpoint(
            Routes.pay, name: "payClaim", permission: officers, traits: [.onRecords],
            documentation: .json(
                "Signs, as the payer, for the amount that is due.", Routes.pay, problems: problems)
        ) { try await InsuranceHandler($0).pay() },
        Endpoint(
            Routes.reopen, name: "reopenClaim", permission: officers, traits: [.onRecords],
            documentation: .json(
                "Returns a decided claim to the queue, also after payment.", Routes.reopen,
                problems: problems)
        ) { try await InsuranceHandler($0).reopen() },
        Endpoint(
            Routes.refund, name: "refundClaim", permission: officers, traits: [.onRecords],
            documentation: .json(
                "Signs, as the insurer, that a refund has arrived.", Routes.refund,
                problems: problems)
        ) { try await InsuranceHandler($0).refund() },
        Endpoint(
            Routes.confirm, name: "confirmClaimPayment", permission: staff, traits: [.onRecords],
            documentation: .json(
                "Signs, as the payee, that the payment has arrived.", Routes.confirm,
                problems: problems)
        ) { try await InsuranceHandler($0).confirm() },
        Endpoint(
            Routes.cancel, name: "cancelClaim", permission: staff, traits: [.onRecords],
            documentation: .json(
                "Cancels a claim. What was paid is then to be refunded.", Routes.cancel,
                problems: problems)
        ) { try await InsuranceHandler($0).cancel() },
        Endpoint(
            Routes.appeal, name: "appealClaim", permission: patients, traits: [.onRecords],
            documentation: .json("Appeals against a decision.", Routes.appeal, problems: problems)
        ) { try await InsuranceHandler($0).object(isDispute: false) },
        Endpoint(
            Routes.dispute, name: "disputeClaim", permission: patients, traits: [.onRecords],
            documentation: .json(
                "Disputes a service that the patient never received.", Routes.dispute,
                problems: problems)
        ) { try await InsuranceHandler($0).object(isDispute: true) },
        Endpoint(
            .get, "/api/v1/claims/{id}/proofs/{n}", name: "proveClaim", permission: officers,
            traits: [.onRecords],
            documentation: .one(
                "The proof of a claim (0) or of a record that it cites (from 1).", Response.octets,
                APISchema.binary, problems: [404, 503])
        ) { try await InsuranceHandler($0).proof() },
    ]

    private static let policyRoutes: [Endpoint] = [
        .json(
            Routes.insurers, name: "listInsurers", permission: parties, traits: [.onRecords],
            summary: "The network's insurers.", problems: problems
        ) { try InsuranceHandler($0).insurers() },
        Endpoint(
            .get, Routes.plansPath, name: "listInsurancePlans", permission: parties,
            traits: [.onRecords],
            documentation: .one(
                "An insurer's plans.", APIOperation.json,
                APISchema.object([("plans", APISchema.list(InsurancePlan.schema))]),
                query: [insurer], problems: problems)
        ) { try await InsuranceHandler($0).plans() },
        Endpoint(
            .post, Routes.plansPath, name: "saveInsurancePlan", permission: officers,
            traits: [.onRecords],
            documentation: APIOperation(
                summary: "Adds or replaces a plan (docs/reference/insurance-plans.md).",
                body: [(APIOperation.json, InsurancePlan.schema)],
                answers: [(200, [(APIOperation.json, InsurancePlan.schema)])],
                problems: problems + [413])
        ) { try await InsuranceHandler($0).savePlan() },
        .json(
            Routes.policies, name: "listPolicies", permission: parties, traits: [.onRecords],
            summary: "The newest policies that the caller may see.", query: listing,
            problems: problems
        ) { try await InsuranceHandler($0).policies() },
        .json(
            Routes.request, name: "requestPolicy", permission: staff, traits: [.onRecords],
            summary: "Requests a policy for a patient. The insurer and the patient then sign it.",
            problems: problems, bodyBytesMax: InsurancePlan.bytesMax
        ) { try await InsuranceHandler($0).request($1) },
        .json(
            Routes.policy, name: "readPolicy", permission: parties, traits: [.onRecords],
            summary: "A policy with its terms.", problems: problems
        ) { try await InsuranceHandler($0).policy() },
        .json(
            Routes.issue, name: "issuePolicy", permission: officers, traits: [.onRecords],
            summary: "Signs a policy for the insurer.", problems: problems,
            bodyBytesMax: InsurancePlan.bytesMax, ignoring: .missingBody
        ) { context, _ in try await InsuranceHandler(context).issue() },
        .json(
            Routes.end, name: "endPolicy", permission: parties, traits: [.onRecords],
            summary: "Ends a policy today, or declines a request.", problems: problems,
            bodyBytesMax: InsurancePlan.bytesMax, ignoring: .missingBody
        ) { context, _ in try await InsuranceHandler(context).end() },
    ]
}
