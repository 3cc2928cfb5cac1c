import AccessPolicy
package import ConsoleAssets
package import ConsoleKit
import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
package import Identity
import LedgerCore
import NodeSupport
import RecordStore

/// One request to a console page of this feature. The service decides what the caller sees.
struct InsurancePages {
    let handlers: Handlers
    let call: Call
    let caller: Caller
    let reader: RecordReader

    /// Entries in one list: more than a day's work, and few enough to open while somebody waits.
    static let listMax = 100
    static let officers: Set<Role> = [.insurerOfficer]
    static let billing: Set<Role> = [.registrationClerk, .practitioner, .pharmacist]
    static let insured: Set<Role> = [.patient, .guardian]
    private static let everyone = officers.union(billing).union(insured)

    init(_ handlers: Handlers, _ call: Call) throws {
        (self.handlers, self.call) = (handlers, call)
        caller = try call.requireCaller()
        reader = try handlers.reader(call)
    }

    var service: InsuranceService { handlers.node.insurance }
    /// The path's argument.
    var id: String { call.argument(0) }
    var today: String { FHIRTime.date(Int64(clamping: handlers.clock())) }
    var isOfficer: Bool { caller.holds(.insurerOfficer) }
    var isBilling: Bool { !Self.billing.isDisjoint(with: caller.roles) }
    var isInsured: Bool { !Self.insured.isDisjoint(with: caller.roles) }

    func page(_ title: String, _ sections: [PageSection]) async -> Response {
        await handlers.page(call, title: title) { html in
            html.styleSheet("insurance.css")
            for section in sections { section(&html) }
        }
    }

    /// Shows or takes a form. `submit` returns the path to open next.
    func answer(_ form: Form, submit: (FormValues) async throws -> String) async throws -> Response
    {
        try await handlers.answer(call, form: form) { .saved(next: try await submit($0)) }
    }
}

extension InsurancePages {
    private typealias Handler = @Sendable (InsurancePages) async throws -> Response

    static let endpoints: [Endpoint] = [claimRoutes, policyRoutes, billingRoutes].flatMap {
        $0.joined()
    }

    private static let claimRoutes: [[Endpoint]] = [
        get("/claims", "claimsPage", officers.union(billing), "Claims by state.") {
            try await $0.claimsPage()
        },
        get("/claims/{id}", "claimPage", everyone, "A claim and its adjudication.") {
            try await $0.claimPage()
        },
        form("/claims/{id}/decide", "decideClaimForm", officers, "Decide on a claim.") {
            try await $0.decisionForm()
        },
        form("/claims/{id}/pay", "payClaimForm", officers, "Sign a claim's payment.") {
            try await $0.paymentForm()
        },
        form("/claims/{id}/confirm", "confirmClaimForm", billing, "Confirm a claim's payment.") {
            try await $0.confirmationForm()
        },
        form("/claims/{id}/cancel", "cancelClaimForm", billing, "Cancel a claim.") {
            try await $0.cancellationForm()
        },
        form("/claims/{id}/correct", "correctClaimForm", billing, "Correct a claim.") {
            try await $0.correctionForm()
        },
        form("/claims/{id}/secondary", "secondaryClaimForm", billing, "Bill a second insurer.") {
            try await $0.secondaryForm()
        },
        form("/claims/{id}/appeal", "appealClaimForm", insured, "Appeal against a decision.") {
            try await $0.appealForm()
        },
        form("/claims/{id}/dispute", "disputeClaimForm", insured, "Dispute a billed service.") {
            try await $0.disputeForm()
        },
    ]

    private static let policyRoutes: [[Endpoint]] = [
        get("/insurance", "insurancePage", insured, "A patient's policies and claims.") {
            try await $0.insurancePage()
        },
        get("/plans", "plansPage", officers, "The insurer's plans.") { try await $0.plansPage() },
        form("/new-plan", "planForm", officers, "Add a plan.") { try await $0.planForm() },
        get("/policies", "policiesPage", officers, "The insurer's policies.") {
            try await $0.policiesPage()
        },
        get("/policies/{id}", "policyPage", everyone, "A policy and its terms.") {
            try await $0.policyPage()
        },
        post("/policies/{id}/issue", "issuePolicyButton", officers, "Sign a policy as the insurer.")
        { try await $0.issuePolicy() },
        post("/policies/{id}/sign", "signPolicyButton", insured, "Sign a policy as the patient.") {
            try await $0.signPolicy()
        },
        form("/policies/{id}/end", "endPolicyForm", everyone, "End a policy.") {
            try await $0.endPolicyForm()
        },
    ]

    private static let billingRoutes: [[Endpoint]] = [
        get("/billing/{id}", "billingPage", billing, "A patient's policies, claims and visits.") {
            try await $0.billingPage()
        },
        form("/billing/{id}/policy", "requestPolicyForm", billing, "Request a policy.") {
            try await $0.policyForm()
        },
        form("/billing/{id}/eligibility", "eligibilityForm", billing, "Check eligibility.") {
            try await $0.eligibilityForm()
        },
        form("/billing/{id}/authorisation", "authorisationForm", billing, "Request authorisation.")
        { try await $0.authorisationForm() },
        form("/bill-visit/{id}", "billVisitForm", billing, "Submit a claim for a visit.") {
            try await $0.visitForm()
        },
        form("/bill-dispense/{id}", "billDispenseForm", billing, "Submit a claim for a dispense.") {
            try await $0.dispenseForm()
        },
    ]

    private static func get(
        _ pattern: String, _ name: String, _ roles: Set<Role>, _ summary: String,
        handler: @escaping Handler
    ) -> [Endpoint] {
        [
            Endpoint(
                .get, pattern, name: name, permission: .roles(roles), traits: [.onRecords, .page],
                documentation: .page(summary, problems: [404, 409, 410])
            ) { try await handler(InsurancePages($0, $1)) }
        ]
    }

    private static func form(
        _ pattern: String, _ name: String, _ roles: Set<Role>, _ summary: String,
        handler: @escaping Handler
    ) -> [Endpoint] {
        Endpoint.form(pattern, name: name, permission: .roles(roles), summary: summary) {
            try await handler(InsurancePages($0, $1))
        }
    }

    private static func post(
        _ pattern: String, _ name: String, _ roles: Set<Role>, _ summary: String,
        handler: @escaping Handler
    ) -> [Endpoint] {
        [
            Endpoint.post(pattern, name: name, permission: .roles(roles), summary: summary) {
                try await handler(InsurancePages($0, $1))
            }
        ]
    }
}

extension InsuranceFeature: PageContributor {
    package static let assets = [
        "insurance.css": Asset.File(PackageResources.insurance_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        if caller.holds(.insurerOfficer) {
            return [
                PageLink("Claims", "/claims"), PageLink("Policies", "/policies"),
                PageLink("Plans", "/plans"),
            ]
        }
        let links = [
            (InsurancePages.billing, PageLink("Billing", "/claims")),
            (InsurancePages.insured, PageLink("Insurance", "/insurance")),
        ].filter { !$0.0.isDisjoint(with: caller.roles) }.map(\.1)
        return links.isEmpty || !hasInsurer(handlers) ? [] : links
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard call.caller?.member == handlers.node.identity.member else { return nil }
        let pages = try InsurancePages(handlers, call)
        guard pages.isOfficer || pages.isBilling || pages.isInsured else { return nil }
        switch slot {
        case .home where hasInsurer(handlers):
            let sections = try await pages.home()
            guard !sections.isEmpty else { return nil }
            return { html in
                for section in sections { section(&html) }
            }
        case .patientActions(let patient)
        where pages.isBilling && patient.sidecar.origin == nil && hasInsurer(handlers):
            return { $0.linkButton("Billing", "/billing/\(patient.row.fhirID)") }
        default: return nil
        }
    }

    private static func hasInsurer(_ handlers: Handlers) -> Bool {
        (try? handlers.node.insurance.insurers())?.isEmpty == false
    }
}
