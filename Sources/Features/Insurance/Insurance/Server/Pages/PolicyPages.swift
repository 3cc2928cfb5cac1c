import CairnKit
import ClaimRules
import InsuranceContract

/// Plans and policies.
extension InsuranceHandler {
    private static let examplePlan = """
        {
          "id": "silver",
          "name": "Silver",
          "currency": "USD",
          "deductible": 200,
          "copayment": {"percent": 20},
          "annualLimit": 20000,
          "services": [
            {"name": "MRI", "code": "113091000", "priorAuthorisation": true}
          ]
        }
        """

    func plansPage() async throws -> Response {
        let plans = try await service.planCatalogue.plans(reader, insurer: nil)
        let section: PageSection = { html in
            html.buttonRow("Add a plan", "/new-plan", isPrimary: true)
            for plan in plans {
                html.section(plan.name, id: "plan-\(plan.id)") { $0.terms(of: plan) }
            }
        }
        return await page("Plans", [section])
    }

    func planForm() async throws -> Response {
        let fields = [
            Field(
                "plan", "Plan as JSON", .lines, hint: "Edit this example.",
                initial: Self.examplePlan),
            Field("file", "Or a plan file", .file),
        ]
        let form = Form("Add a plan", action: "/new-plan", fields: fields, cancel: "/plans") {
            $0.styleSheet("insurance.css")
        }
        return try await answer(form) { values in
            let file = values.file("file")
            let json = file?.bytes ?? Array((values["plan"] ?? "").utf8)
            do throws(RuleError) {
                _ = try InsurancePlan(json: json)
            } catch {
                throw FormError(file == nil ? "plan" : "file", "\(error).")
            }
            try await service.planCatalogue.savePlan(reader, json)
            return "/plans"
        }
    }

    func policiesPage() async throws -> Response {
        let requested = try await policiesToIssue(
            "To issue", empty: "Requests from your patients' hospitals and practices appear here.")
        let (ids, part) = try casePage("issued", order: .closed) {
            $0.isPolicy && ($0.isIssued || !$0.isReceived || $0.hasEnded)
        }
        let issued = try await service.policyRegister.views(of: ids, reader).map(item)
        return await page(
            "Policies", [requested, list("Issued", "issued", issued, part: (part, "/policies"))])
    }

    func policiesToIssue(_ title: String, empty: String? = nil) async throws -> PageSection? {
        let (ids, part) = try casePage("to-issue", order: .oldestFirst) {
            $0.isPolicy && $0.isReceived && !$0.isIssued && !$0.hasEnded
        }
        let requests = try await service.policyRegister.views(of: ids, reader).map(item)
        return list(title, "to-issue", requests, empty: empty, part: (part, "/policies"))
    }

    func policyPage() async throws -> Response {
        let policy = try await service.policyRegister.policy(reader, id)
        let section: PageSection = { html in
            html.element("p", [("class", "lead"), ("id", "outcome")], policy.statusWords + ".")
            html.element("div", [("class", "buttons")]) { html in
                if policy.actions.contains(.issue) {
                    html.postButton(
                        "Sign and offer to the patient", action: policy.path + "/issue",
                        isPrimary: true)
                }
                if policy.actions.contains(.sign) {
                    html.postButton(
                        localized("Sign this policy"), action: policy.path + "/sign",
                        isPrimary: true)
                }
                if policy.actions.contains(.end) {
                    html.linkButton(localized("End policy"), policy.path + "/end")
                }
            }
            html.insuranceFacts([
                (localized("Patient"), policy.patientName),
                (localized("Requested at"), policy.member),
                (localized("Period"), policy.period),
                (
                    localized("Insurer"),
                    policy.isSignedByInsurer ? localized("Signed") : localized("Not signed yet")
                ),
                (
                    localized("Policy holder"),
                    policy.isSignedByPatient ? localized("Signed") : localized("Not signed yet")
                ),
                (localized("Policy number"), policy.id),
            ])
            html.section(localized("Terms"), id: "terms") { $0.terms(of: policy.plan) }
        }
        let account = try await accountSection(of: policy)
        return await page("\(policy.insurer): \(policy.plan.name)", [section, account])
    }

    func issuePolicy() async throws -> Response {
        _ = try await service.policyRegister.issuePolicy(reader, id)
        return .saved(next: "/policies/\(id)")
    }

    func signPolicy() async throws -> Response {
        let policy = try await service.policyRegister.policy(reader, id)
        guard policy.actions.contains(.sign), let command = Hex.decode(policy.signCommand) else {
            throw NodeError(
                .conflict, translatable("this policy does not wait for your signature"),
                hint: translatable("reload the page"))
        }
        let request = SignatureRequest(
            title: localized("Sign the policy"),
            sentence:
                localized(
                    """
                    I accept the plan \(policy.plan.name) of \(policy.insurer) for \
                    \(policy.patientName), \(policy.period).
                    """
                ),
            detail: localized(
                "\(policy.insurer) will receive each claim and the records that it cites."),
            commands: [.init(Contracts.Name.claims.rawValue, command)], next: policy.path)
        return try await signaturePage(request)
    }

    func endPolicyForm() async throws -> Response {
        let policy = try await service.policyRegister.policy(reader, id)
        let form = Form(
            localized("End policy"), action: policy.path + "/end", fields: [],
            button: localized("End policy"),
            cancel: policy.path
        ) {
            $0.paragraph(
                localized(
                    """
                    This ends the policy of \(policy.patientName) with \(policy.insurer). It \
                    cannot be undone.
                    """
                ), style: "lead")
        }
        return try await answer(form) { _ in
            try await service.policyRegister.endPolicy(reader, id).path
        }
    }

    /// Staff request a policy, so that an insurer cannot probe for patients.
    func policyForm() async throws -> Response {
        let patient = try await read("Patient", id)
        var offers: [Field.Option] = []
        var missing: [String] = []
        for insurer in try service.parties.insurers() {
            do {
                offers += try await service.planCatalogue.plans(reader, insurer: "\(insurer.id)")
                    .map {
                        ("\(insurer.id) \($0.id)", "\(insurer.name): \($0.name)")
                    }
            } catch let error as NodeError where error.code == .unavailable {
                missing.append(insurer.name)
            }
        }
        let hint = missing.isEmpty ? "" : "Not reachable now: \(missing.joined(separator: ", "))."
        let fields = [
            Field("plan", "Plan", .select(offers), isRequired: true, hint: hint),
            Field("start", "First day", .date, isRequired: true, initial: today),
            Field("end", "Last day", .date),
        ]
        let form = Form(
            "Request a policy", action: "/billing/\(id)/policy", fields: fields,
            button: "Send request", cancel: "/billing/\(id)"
        ) {
            $0.paragraph(
                "For \(patient.personName). It is in force once both parties have signed.",
                style: "lead")
        }
        return try await answer(form) { values in
            if let start = values["start"], let end = values["end"], end < start {
                throw FormError("end", "This must not be before the first day.")
            }
            let offer = (values["plan"] ?? "").split(separator: " ").map(String.init)
            let request = NewPolicyRequest(
                patient: id, insurer: offer.first ?? "", plan: offer.last ?? "",
                start: values["start"], end: values["end"])
            return try await service.policyRegister.requestPolicy(reader, request).path
        }
    }
}

extension PolicyView {
    var path: String { "/policies/\(id)" }

    var period: String {
        end.map { localized("from \(Local.date(start)) to \(Local.date($0))") }
            ?? localized("from \(Local.date(start))", context: "date")
    }

    var statusWords: String {
        switch status {
        case .active: localized("Signed by both")
        case .ended: localized("Ended")
        case .requested:
            isSignedByInsurer
                ? localized("Waiting for the patient") : localized("Waiting for the insurer")
        }
    }
}

extension HTML {
    fileprivate mutating func terms(of plan: InsurancePlan) {
        element("ul", [("class", "terms")]) { html in
            for term in plan.terms { html.element("li", term) }
        }
    }
}
