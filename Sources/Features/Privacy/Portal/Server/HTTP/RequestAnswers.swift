import CairnKit
import Releases
import Sharing

/// What each party can do on the page of an access request.
extension PortalHandler {
    /// POST /access-requests/{id}/decline
    func declineRequest() async throws -> Response {
        let seen = try await request()
        let request = seen.kept.request
        let values = try await FormValues(call)
        guard seen.party != .requester else {
            throw NodeError(.forbidden, "only the patient or the holding member can decline")
        }
        var refusal: RecordsRequest.Refusal? = .init(.privacy)
        if seen.party != .patient {
            let form = Self.declineForm(request)
            // The route has always taken an empty body. The report then says that it has no reason.
            var errors = values.values.isEmpty ? [] : values.errors(in: form.fields)
            if values["ground"] == RefusalGround.other.rawValue, values["note"] == nil {
                errors.append(FormError("note", "Say what the reason is."))
            }
            guard errors.isEmpty else {
                return await page(form: form, draft: values, errors: errors)
            }
            refusal = values["ground"].map { .init(ground: $0, note: values["note"]) }
        }
        try await node.recordsRequests.decline(
            request.id, because: refusal, by: seen.party == .patient ? nil : caller.person)
        return Response.saved(next: request.path)
    }

    private static func declineForm(_ request: RecordsRequest) -> Form {
        Form(
            "Decline the request", action: request.path + "/decline",
            fields: [
                Field(
                    "ground", "Decline it, because", .select(RefusalGround.options),
                    isRequired: true),
                Field("note", "Details", hint: "The requester and the privacy officer read this."),
            ], button: "Decline")
    }

    /// What the caller can do about a request.
    func answering(_ named: NamedRequest) async throws -> PageSection {
        let request = named.request
        guard request.answer == nil, !named.isExpired else { return closed(named) }
        let granting =
            switch named.seen.party {
            case .requester: try waiting(named)
            case .patient: try consenting(named)
            case .staff: try await sharing(named)
            case .approver: approving(named)
            }
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
        return { html in
            html.signingTools(stamping)
            granting(&html)
            switch named.seen.party {
            case .requester: break
            case .patient:
                html.element("div", [("class", "buttons")]) {
                    $0.postButton(localized("Decline"), action: request.path + "/decline")
                }
            case .staff, .approver:
                html.element("details") { html in
                    html.element("summary", "Decline")
                    Self.declineForm(request).write(&html)
                }
            }
        }
    }

    private func closed(_ named: NamedRequest) -> PageSection {
        { html in
            let party = named.seen.party
            if named.request.answer == .declined, party != .patient,
                let refusal = named.request.refusal
            {
                html.element("p", [("id", "refusal")], refusal.sentence)
            }
            if named.isExpired { html.element("p", "You can ask again from the patient's page.") }
            guard party != .approver else { return }
            html.buttonRow(localized("Open the record"), "/patients/\(named.row.fhirID)")
        }
    }

    /// The requester signs for the approvers, if there are any, and waits.
    private func waiting(_ named: NamedRequest) throws -> PageSection {
        let request = named.request
        let days = RecordsRequests.lifetimeDays
        guard named.needsSignature else {
            return { html in
                html.element(
                    "p",
                    "The patient or \(named.custodian) can answer within \(days) days. You will "
                        + "be notified.")
                html.buttonRow("Open the record", "/patients/\(named.row.fhirID)")
            }
        }
        return Self.signingForm(
            AccessRelease.command(
                terms: request.terms, holder: request.custodian,
                untilMs: named.seen.kept.askedMs + Duration.days(days).ms),
            "You sign: you need these records to treat this patient, for the reason above. The "
                + "approvers at \(named.custodian) see the request only once it is signed.",
            button: "Sign and send for approval")
    }

    private func approving(_ named: NamedRequest) -> PageSection {
        guard let asked = named.seen.approvals, asked.awaitsYou else { return { _ in } }
        return Self.signingForm(
            ReleaseContractCommand.answer(asked.id, agrees: true, reason: "agreed").bytes,
            "You sign: \(named.requester), and nobody else at \(named.grantee), may see this "
                + "patient's records for \(RecordsRequests.accessDays) days, except notes, "
                + "files, and uncoded or sensitive ones.",
            button: "Sign and approve")
    }

    /// A form by which `sharing.js` signs a command of the release contract.
    private static func signingForm(_ command: [UInt8], _ sentence: String, button: String)
        -> PageSection
    {
        { html in
            html.element("form", [("class", "stack"), ("data-release", Hex.encode(command))]) {
                $0.element("p", sentence)
                $0.element("button", [("class", "first")], button)
            }
        }
    }

    /// Most records that the page offers, so that the choice fits into a URL.
    private static let offeredMax = 50

    /// Boxes for the records that the share would keep back.
    private func choosing(for patient: VersionRow) async throws -> PageSection {
        let preview = try SharePreview(of: patient, reader)
        let items = try await preview.items(atMost: Self.offeredMax)
        let older = preview.records.count - items.count
        return { html in
            guard !items.isEmpty else { return }
            html.element("fieldset") { html in
                html.element("legend", "Notes, files and uncoded entries go only if you tick them")
                for item in items {
                    let reference = item.row.reference
                    html.element("label", [("class", "option")]) { html in
                        html.void(
                            "input",
                            [("type", "checkbox"), ("name", "include"), ("value", reference)])
                        html.element("span") { html in
                            html.element(
                                "a", [("href", "/patients/\(patient.fhirID)/records/\(reference)")],
                                FHIRTime.date(item.row.lastUpdatedMs))
                            html.text(": " + item.summary)
                            if item.looksSensitive { html.element("strong", " May be sensitive.") }
                        }
                    }
                }
                let rest = older > 0 ? "\(older) older ones are" : "Those written later are"
                html.element(
                    "p", [("class", "quiet")],
                    "\(rest) kept back. With the patient's consent to everything, all go.")
            }
        }
    }

    private func sharing(_ named: NamedRequest) async throws -> PageSection {
        let choosing = try await choosing(for: named.row)
        let days = RecordsRequests.accessDays
        let untilMs = clock() + Duration.days(days).ms
        return { html in
            html.element(
                "form",
                [
                    ("class", "stack"), ("data-share", named.row.fhirID),
                    ("data-grantee", "\(named.request.grantee)"),
                    ("data-requester", "\(named.request.requester)"), ("data-until", "\(untilMs)"),
                ]
            ) { html in
                html.element(
                    "p",
                    "You sign: \(named.requester), and those who treat the patient at "
                        + "\(named.grantee), may see this patient's records for \(days) days, "
                        + "except sensitive ones. The patient is notified and can object.")
                choosing(&html)
                html.element("button", [("class", "first")], "Sign and share")
            }
        }
    }

    private func consenting(_ named: NamedRequest) throws -> PageSection {
        let request = named.request
        let all = try accounts.all(of: caller)
        guard let account = all.first(where: { $0.row.record == named.row.record }) else {
            throw NodeError(.gone, "the patient of this request was deleted")
        }
        let connection = try accounts.connections(of: account).first {
            $0.member == request.custodian
        }
        guard connection != nil || request.custodian == node.identity.member else {
            return { html in
                html.element(
                    "p",
                    localized("To allow this, first connect \(named.custodian) to your account."))
                html.buttonRow(
                    localized("Connect"), account.path + "/sharing#connect", isPrimary: true)
            }
        }
        let attributes: [HTML.Attribute] =
            try signing(account, connection) + [
                ("class", "stack"), ("data-rule", ""), ("data-next", account.path + "/sharing"),
            ]
        return { html in
            html.element("form", attributes) { html in
                html.element(
                    "p",
                    localized(
                        """
                        You sign: \(named.requester) may see these records for treatment until \
                        you withdraw this under Sharing.
                        """
                    ))
                let audience = "person:\(request.requester):\(request.grantee)"
                html.void("input", [("type", "hidden"), ("name", "audience"), ("value", audience)])
                html.sensitiveOption()
                html.element("button", [("class", "first")], localized("Sign and allow"))
            }
        }
    }
}
