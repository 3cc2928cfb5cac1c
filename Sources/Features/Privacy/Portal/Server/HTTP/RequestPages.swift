import CairnKit
import Directory
import Sharing

/// A request with the names that its reader sees.
private struct NamedRequest {
    let kept: RecordsRequest.Kept
    let party: RecordsRequest.Party
    let row: VersionRow
    let patient, requester, grantee, custodian: String

    var request: RecordsRequest { kept.request }

    var status: String {
        switch request.answer {
        case nil: localized("Waiting")
        case .granted: localized("Granted")
        case .declined: localized("Declined")
        }
    }

    var sentence: String {
        party == .requester
            ? localized("You asked to see the records of \(patient) at \(custodian).")
            : localized(
                """
                \(requester) at \(grantee) asks to see the records of \(patient) at \(custodian) \
                for treatment.
                """
            )
    }
}

/// Requesting access to another member's records, and answering.
extension PortalHandler {
    /// Requests on a home page; the inbox has all.
    private static let requestsOnHome = 20

    /// GET and POST /patients/{id}/access-request?member=ID
    func requestAccess() async throws -> Response {
        let reader = try reader
        guard reader.caller.roles.contains(where: Permissions.treating.contains) else {
            throw NodeError(
                .forbidden, "only clinicians request access",
                hint: "connect that member to your account under Sharing")
        }
        let row = try reader.lookup.named(try call.resourceID(0), type: "Patient")
        let member = try otherMember()
        let missing = try await reader.missing.members(asking: row.record)
        guard let gap = missing.first(where: { $0.member == member }), let patient = gap.patient
        else {
            throw NodeError(
                .notFound, "this member is not known to hold records of the patient that you lack",
                hint: "the patient's page names the members whose records are missing")
        }
        let name = try await Account.name(ofPatient: row, reader)
        let form = Form(
            "Request access", action: "/patients/\(row.fhirID)/access-request?member=\(member)",
            fields: [], button: "Send request", cancel: "/patients/\(row.fhirID)"
        ) { html in
            html.element(
                "p", [("class", "lead")],
                "Ask to see the records of \(name) at \(gap.name). "
                    + "The answer arrives in your inbox."
            )
        }
        return try await answer(form: form) { _ in
            var random = SystemRandomNumberGenerator()
            let request = RecordsRequest(
                id: Identifier(using: &random), requester: reader.caller.person,
                grantee: node.identity.member, custodian: member, patient: patient)
            return Response.saved(
                next: try await node.recordsRequests.add(request, patient: row.record).path)
        }
    }

    /// GET /access-requests/{id}
    func requestPage() async throws -> Response {
        let (kept, party) = try await request()
        let named = try await named(kept, party)
        let answering = try answering(named)
        return await page(title: localized("Access request"), kind: "form") { html in
            html.paragraph(named.sentence, style: "lead")
            html.element("p") { html in
                html.element("span", [("class", "badge"), ("id", "answer")], named.status)
                html.element("span", [("class", "quiet")]) { html in
                    html.text(
                        " "
                            + localized(
                                "Requested on \(Local.minute(Int64(clamping: kept.askedMs)))"))
                }
            }
            answering(&html)
        }
    }

    /// POST /access-requests/{id}/decline
    func declineRequest() async throws -> Response {
        let (kept, party) = try await request()
        _ = try await FormValues(call)
        guard party != .requester else {
            throw NodeError(.forbidden, "only the patient or the holding member can decline")
        }
        guard kept.request.answer != .granted else {
            throw NodeError(
                .conflict, "this request was already granted", hint: "end the consent or share")
        }
        try await node.recordsRequests.answer(kept.request.id, .declined)
        return Response.saved(next: kept.request.path)
    }

    /// Open requests for those who can answer them, and a clinician's own.
    func requestSections() async throws -> [PageSection] {
        guard await node.recordsRequests.isReady() else { return [] }
        let shown = try await node.recordsRequests.all(for: reader).filter {
            $0.party == .requester || $0.kept.request.answer == nil
        }
        var items: [WorkItem] = []
        for (kept, party) in shown.prefix(Self.requestsOnHome) {
            let named = try await named(kept, party)
            items.append(
                WorkItem(
                    party == .patient ? localized("Records at \(named.custodian)") : named.patient,
                    path: kept.request.path,
                    detail: named.sentence,
                    badge: party == .requester ? named.status : localized("To answer"),
                    isUrgent: party != .requester))
        }
        guard !items.isEmpty else { return [] }
        return [
            { [items] in
                $0.section(localized("Access requests"), id: "access-requests", listing: items)
            }
        ]
    }

    private func request() async throws -> (RecordsRequest.Kept, RecordsRequest.Party) {
        try requireNoQuery()
        let id = call.argument(0)
        let all = try await node.recordsRequests.all(for: reader)
        guard let found = all.first(where: { "\($0.kept.request.id)" == id }) else {
            throw NodeError(
                .notFound, "you have no access request with this id",
                hint: "requests expire after \(RecordsRequests.lifetimeDays) days")
        }
        return found
    }

    private func named(_ kept: RecordsRequest.Kept, _ party: RecordsRequest.Party)
        async throws -> NamedRequest
    {
        guard let row = try records.index.current(record: kept.patient) else {
            throw NodeError(.gone, "the patient of this request was erased")
        }
        if party == .staff, let origin = kept.origin.flatMap({ Identifier(hex: $0) }) {
            try SharedValue.noteRead(of: origin, reader)
        }
        let person = kept.request.requester
        let requester =
            try await name(of: person, isOwn: false) ?? node.access.listings.name(of: person)
        return NamedRequest(
            kept: kept, party: party, row: row,
            patient: try await Account.name(ofPatient: row, reader),
            requester: requester ?? localized("A clinician"),
            grantee: try accounts.memberName(kept.request.grantee),
            custodian: try accounts.memberName(kept.request.custodian))
    }

    /// What the caller can do about a request.
    private func answering(_ named: NamedRequest) throws -> PageSection {
        let request = named.request
        guard named.party != .requester, request.answer == nil else {
            let isWaiting = request.answer == nil
            return { html in
                if isWaiting {
                    html.element(
                        "p",
                        localized(
                            """
                            The patient or \(named.custodian) can answer within \
                            \(RecordsRequests.lifetimeDays) days. You will be notified.
                            """
                        )
                    )
                }
                html.buttonRow(localized("Open the record"), "/patients/\(named.row.fhirID)")
            }
        }
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
        let granting = try named.party == .staff ? sharing(named) : consenting(named)
        return { html in
            html.signingTools(stamping)
            granting(&html)
            html.element("div", [("class", "buttons")]) {
                $0.postButton(localized("Decline"), action: request.path + "/decline")
            }
        }
    }

    private func sharing(_ named: NamedRequest) -> PageSection {
        { html in
            html.element(
                "form",
                [
                    ("class", "stack"), ("data-share", named.row.fhirID),
                    ("data-grantee", "\(named.request.grantee)"),
                ]
            ) { html in
                html.element(
                    "p",
                    "You sign: the clinical staff of \(named.grantee) may see this patient's "
                        + "records for treatment, except sensitive ones. The patient is notified "
                        + "and can object.")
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
