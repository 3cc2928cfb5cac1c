package import CairnKit

/// The routes of the console's pages, and who sees them.
enum InsurancePages {
    static let officers: Set<Role> = [.insurerOfficer]
    static let billing: Set<Role> = [.registrationClerk, .practitioner, .pharmacist]
    static let insured: Set<Role> = [.patient, .guardian]
    private static let everyone = officers.union(billing).union(insured)

    static let pages: [Endpoint] = [
        .page(
            "/claims", name: "claimsPage", permission: .roles(officers.union(billing)),
            summary: "Claims by state."
        ) { try await InsuranceHandler($0).claimsPage() },
        .page(
            "/claims/{id}", name: "claimPage", permission: .roles(everyone),
            summary: "A claim and its adjudication."
        ) { try await InsuranceHandler($0).claimPage() }.translatedForPatients,
        .page(
            "/insurance", name: "insurancePage", permission: .roles(insured),
            summary: "A patient's policies and claims."
        ) { try await InsuranceHandler($0).insurancePage() }.translatedForPatients,
        .page(
            "/plans", name: "plansPage", permission: .roles(officers),
            summary: "The insurer's plans."
        ) { try await InsuranceHandler($0).plansPage() },
        .page(
            "/policies", name: "policiesPage", permission: .roles(officers),
            summary: "The insurer's policies."
        ) { try await InsuranceHandler($0).policiesPage() },
        .page(
            "/policies/{id}", name: "policyPage", permission: .roles(everyone),
            summary: "A policy and its terms."
        ) { try await InsuranceHandler($0).policyPage() }.translatedForPatients,
        .post(
            "/policies/{id}/issue", name: "issuePolicyButton", permission: .roles(officers),
            summary: "Sign a policy as the insurer."
        ) { try await InsuranceHandler($0).issuePolicy() },
        .post(
            "/policies/{id}/sign", name: "signPolicyButton", permission: .roles(insured),
            summary: "Sign a policy as the patient."
        ) { try await InsuranceHandler($0).signPolicy() }.translatedForPatients,
        .page(
            "/billing/{id}", name: "billingPage", permission: .roles(billing),
            summary: "A patient's policies, claims and visits."
        ) { try await InsuranceHandler($0).billingPage() },
    ]

    /// A search changes nothing, so it also works at a site that is offline.
    static let search = Endpoint.form(
        "/find-claims", name: "findClaimsForm", permission: .roles(officers),
        summary: "Search the insurer's claims."
    ) { try await InsuranceHandler($0).searchPage() }

    static let forms: [[Endpoint]] = [
        Endpoint.form(
            "/payment-run", name: "paymentRunForm", permission: .roles(officers),
            summary: "Sign the payments of many claims."
        ) { try await InsuranceHandler($0).paymentRunPage() },
        Endpoint.form(
            "/claims/{id}/ask", name: "claimQuestionForm", permission: .roles(officers),
            summary: "Ask a claim's provider a question."
        ) { try await InsuranceHandler($0).questionForm() },
        Endpoint.form(
            "/claims/{id}/answer", name: "claimAnswerForm", permission: .roles(billing),
            summary: "Answer an insurer's question."
        ) { try await InsuranceHandler($0).answerForm() },
        Endpoint.form(
            "/claims/{id}/decide", name: "decideClaimForm", permission: .roles(officers),
            summary: "Decide on a claim."
        ) { try await InsuranceHandler($0).decisionForm() },
        Endpoint.form(
            "/claims/{id}/pay", name: "payClaimForm", permission: .roles(officers),
            summary: "Sign a claim's payment."
        ) { try await InsuranceHandler($0).paymentForm() },
        Endpoint.form(
            "/claims/{id}/reopen", name: "reopenClaimForm", permission: .roles(officers),
            summary: "Reopen a decided claim."
        ) { try await InsuranceHandler($0).reopeningForm() },
        Endpoint.form(
            "/claims/{id}/refund", name: "refundClaimForm", permission: .roles(officers),
            summary: "Record a provider's refund."
        ) { try await InsuranceHandler($0).refundForm() },
        Endpoint.form(
            "/claims/{id}/confirm", name: "confirmClaimForm", permission: .roles(billing),
            summary: "Confirm a claim's payment."
        ) { try await InsuranceHandler($0).confirmationForm() },
        Endpoint.form(
            "/claims/{id}/cancel", name: "cancelClaimForm", permission: .roles(billing),
            summary: "Cancel a claim."
        ) { try await InsuranceHandler($0).cancellationForm() },
        Endpoint.form(
            "/claims/{id}/correct", name: "correctClaimForm", permission: .roles(billing),
            summary: "Correct a claim."
        ) { try await InsuranceHandler($0).correctionForm() },
        Endpoint.form(
            "/claims/{id}/secondary", name: "secondaryClaimForm", permission: .roles(billing),
            summary: "Bill a second insurer."
        ) { try await InsuranceHandler($0).secondaryForm() },
        Endpoint.form(
            "/claims/{id}/appeal", name: "appealClaimForm", permission: .roles(insured),
            summary: "Appeal against a decision."
        ) { try await InsuranceHandler($0).appealForm() }.translatedForPatients,
        Endpoint.form(
            "/claims/{id}/dispute", name: "disputeClaimForm", permission: .roles(insured),
            summary: "Dispute a billed service."
        ) { try await InsuranceHandler($0).disputeForm() }.translatedForPatients,
        Endpoint.form(
            "/new-plan", name: "insurancePlanForm", permission: .roles(officers),
            summary: "Add a plan."
        ) { try await InsuranceHandler($0).planForm() },
        Endpoint.form(
            "/policies/{id}/end", name: "endPolicyForm", permission: .roles(everyone),
            summary: "End a policy."
        ) { try await InsuranceHandler($0).endPolicyForm() }.translatedForPatients,
        Endpoint.form(
            "/billing/{id}/policy", name: "requestPolicyForm", permission: .roles(billing),
            summary: "Request a policy."
        ) { try await InsuranceHandler($0).policyForm() },
        Endpoint.form(
            "/billing/{id}/eligibility", name: "eligibilityForm", permission: .roles(billing),
            summary: "Check eligibility."
        ) { try await InsuranceHandler($0).eligibilityForm() },
        Endpoint.form(
            "/billing/{id}/authorisation", name: "authorisationForm", permission: .roles(billing),
            summary: "Request authorisation."
        ) { try await InsuranceHandler($0).authorisationForm() },
        Endpoint.form(
            "/bill-visit/{id}", name: "billVisitForm", permission: .roles(billing),
            summary: "Submit a claim for a visit."
        ) { try await InsuranceHandler($0).visitForm() },
        Endpoint.form(
            "/bill-dispense/{id}", name: "billDispenseForm", permission: .roles(billing),
            summary: "Submit a claim for a dispense."
        ) { try await InsuranceHandler($0).dispenseForm() },
    ]
}

/// What the pages share.
extension InsuranceHandler {
    /// Entries in one list: more than a day's work, and few enough to open while somebody waits.
    static let listMax = 100

    var today: String { FHIRTime.date(Int64(clamping: clock())) }
    var isOfficer: Bool { caller.holds(.insurerOfficer) }
    var isBilling: Bool { !InsurancePages.billing.isDisjoint(with: caller.roles) }
    var isInsured: Bool { !InsurancePages.insured.isDisjoint(with: caller.roles) }

    func page(_ title: String, _ sections: [PageSection?]) async -> Response {
        await page(title: title) { html in
            html.styleSheet("insurance.css")
            for section in sections { section?(&html) }
        }
    }

    /// Shows or processes a form. `submit` returns the path to open next.
    func answer(_ form: Form, submit: (FormValues) async throws -> String) async throws -> Response
    {
        try await answer(form: form) { .saved(next: try await submit($0)) }
    }
}

extension InsuranceFeature: PageContributor {
    package static let assets = [
        "insurance.css": Asset.File(PackageResources.insurance_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink] {
        if caller.holds(.insurerOfficer) {
            return [
                PageLink("Claims", "/claims"), PageLink("Policies", "/policies"),
                PageLink("Plans", "/plans"),
            ]
        }
        let links = [
            (InsurancePages.billing, PageLink(localized("Billing"), "/claims", .care)),
            (InsurancePages.insured, PageLink(localized("Insurance"), "/insurance", .care)),
        ].filter { !$0.0.isDisjoint(with: caller.roles) }.map(\.1)
        return try links.isEmpty || !hasInsurer(handlers) ? [] : links
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard call.caller?.member == handlers.node.identity.member else { return nil }
        let pages = try InsuranceHandler(RouteContext(handlers, call))
        guard pages.isOfficer || pages.isBilling || pages.isInsured else { return nil }
        switch slot {
        case .home where try hasInsurer(handlers):
            let sections = try await pages.home().compactMap { $0 }
            guard !sections.isEmpty else { return nil }
            return { html in
                for section in sections { section(&html) }
            }
        case .patientActions(let patient)
        where try pages.isBilling && patient.sidecar.origin == nil && hasInsurer(handlers):
            return { $0.linkButton(localized("Billing"), "/billing/\(patient.row.fhirID)") }
        default: return nil
        }
    }

    private static func hasInsurer(_ handlers: Handlers) throws -> Bool {
        try !handlers.node.insurance.parties.insurers().isEmpty
    }
}
