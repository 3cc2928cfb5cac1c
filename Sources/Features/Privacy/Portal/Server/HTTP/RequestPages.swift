import CairnKit
import Releases
import ReleasesContract

/// A request with the names that its reader sees.
struct NamedRequest {
    let seen: RecordsRequest.Seen
    let row: VersionRow
    let patient, requester, grantee, custodian: String
    let isExpired: Bool
    /// Whose approval it needs, if anybody's.
    let policy: SignaturePolicy?

    var request: RecordsRequest { seen.kept.request }

    /// Whether the reader made the request, and must still sign it for the approvers.
    var needsSignature: Bool {
        seen.party == .requester && policy != nil && seen.approvals == nil
            && request.answer == nil && !isExpired
    }

    var status: String {
        switch request.answer {
        case nil where isExpired: "Not answered"
        case nil: needsSignature ? "To sign" : localized("Waiting")
        case .granted: localized("Granted")
        case .declined: localized("Declined")
        }
    }

    var sentence: String {
        seen.party == .requester
            ? localized("You asked to see the records of \(patient) at \(custodian).")
            : localized(
                """
                \(requester) at \(grantee) asks to see the records of \(patient) at \(custodian) \
                for treatment.
                """
            )
    }
}

/// Requesting access to another member's records.
extension PortalHandler {
    /// Requests on one page of the home page's list.
    private static let requestsOnHome = 20

    var releaseNames: ReleaseNames { ReleaseNames(context: context) }

    /// GET and POST /patients/{id}/access-request?member=ID
    func requestAccess() async throws -> Response {
        let reader = try reader
        guard reader.caller.roles.contains(where: Permissions.treating.contains) else {
            throw NodeError(
                .forbidden, "only clinicians request access",
                hint: "connect that member to your account under Sharing")
        }
        let row = try reader.lookup.named(try call.resourceID(0), type: "Patient")
        guard try parameters.value("member") != nil else { return try await chooseMember(row) }
        let member = try otherMember()
        let missing = try await reader.missing.members(asking: row.record)
        let gap = missing.first { $0.member == member }
        try requireAnswer(gap)
        // The form is the same whether or not a member that no chart names has the patient.
        guard try gap != nil || reader.missing.careMembers().contains(member) else {
            throw Self.notKnown
        }
        let custodian = try records.state.member(member)?.description_p.name ?? "\(member)"
        let name = try await Account.name(ofPatient: row, reader)
        let policy = try node.recordsRequests.policy(of: member)
        let reason = Field(
            "reason", "What do you need, and why?", isRequired: policy != nil,
            hint: "The patient and those who decide at \(custodian) read this.")
        let form = Form(
            "Request access", action: "/patients/\(row.fhirID)/access-request?member=\(member)",
            fields: [reason], button: "Send request", cancel: "/patients/\(row.fhirID)"
        ) { html in
            html.paragraph(
                "Ask to see the records of \(name) at \(custodian). "
                    + "The answer arrives in your inbox.", style: "lead")
            guard let policy else { return }
            html.element(
                "p",
                "Unless the patient consents, \(custodian) requires the approval of "
                    + "\(policy.words). You sign the request on the next page.")
        }
        return try await answer(form: form) { values in
            var holder = gap
            if holder?.patient == nil {
                holder = try await reader.missing.member(member, requesting: row.record)
            }
            try requireAnswer(holder)
            guard let patient = holder?.patient else { throw Self.notKnown }
            var random = SystemRandomNumberGenerator()
            let person = reader.caller.person
            let request = RecordsRequest(
                id: Identifier(using: &random), requester: person, grantee: node.identity.member,
                custodian: member, patient: patient,
                requesterName: await self.name(of: person, isOwn: false), reason: values["reason"])
            let known = try await node.recordsRequests.add(request, patient: row.record)
            guard request.reason == nil || known.reason == request.reason else {
                throw FormError(
                    nil,
                    "You have already asked for these records; see Access requests on your home "
                        + "page. You can ask again \(RecordsRequests.lifetimeDays) days after that."
                )
            }
            return Response.saved(next: known.path)
        }
    }

    private static var notKnown: NodeError {
        NodeError(
            .notFound, "this member is not known to hold records of the patient that you lack",
            hint: "if the patient is treated there, ask them to consent at that member")
    }

    private func requireAnswer(_ gap: MissingMember?) throws {
        guard let gap, gap.reason == .unreachable, gap.patient == nil else { return }
        throw NodeError(
            .unavailable, "\(gap.name) did not answer in time", hint: "try again in a moment")
    }

    /// Lists every member that has patients, since a chart does not name all that know this one.
    private func chooseMember(_ patient: VersionRow) async throws -> Response {
        try requireNoQuery()
        let caring = try reader.missing.careMembers()
        let items = try node.peers.members().filter { caring.contains($0.id) }.map {
            WorkItem(
                $0.name, path: "/patients/\(patient.fhirID)/access-request?member=\($0.id)",
                detail: "")
        }
        return await page(title: "Request access") { html in
            html.paragraph(
                "Ask the patient where else they are treated, and choose that member.",
                style: "lead")
            html.worklist(items, empty: "No other member has patients.")
        }
    }

    /// The entry in a patient's menu.
    func requestAction(for patient: VersionRow) throws -> PageSection? {
        guard try caller.roles.contains(where: Permissions.treating.contains),
            try !reader.missing.careMembers().isEmpty
        else { return nil }
        let path = "/patients/\(patient.fhirID)/access-request"
        return { $0.linkButton(localized("Ask another member"), path) }
    }

    /// GET /access-requests/{id}
    func requestPage() async throws -> Response {
        let named = try await named(request())
        let answering = try await answering(named)
        var facts = [(localized("Reason"), named.request.reason)]
        if let asked = named.seen.approvals, named.request.answer != .declined {
            let days = RecordsRequests.accessDays
            facts += [
                (
                    "Approval covers",
                    "Coded records except sensitive ones, for the requester alone, for \(days) days"
                ),
                ("Approvers", try SignaturePolicy(asked.entry.policy.policy).words),
                ("Approvals", try await releaseNames.standing(of: asked)),
            ]
        }
        let askedMs = Int64(clamping: named.seen.kept.askedMs)
        return await page(title: localized("Access request"), kind: "form") { html in
            html.paragraph(named.sentence, style: "lead")
            html.element("p") { html in
                html.element("span", [("class", "badge"), ("id", "answer")], named.status)
                html.element("span", [("class", "quiet")]) { html in
                    html.text(" " + localized("Requested on \(Local.minute(askedMs))"))
                }
            }
            if facts.contains(where: { $0.1 != nil }) { html.facts(facts) }
            answering(&html)
        }
    }

    /// Open requests for those who can answer them, a clinician's own, and the officer's report.
    func requestSections() async throws -> [PageSection] {
        guard await node.recordsRequests.store.gate.isOpen() else { return [] }
        let shown = try await node.recordsRequests.all(for: reader).filter {
            $0.party == .requester || $0.isAwaited
        }
        let size = Self.requestsOnHome
        let items = try await workPage(of: shown, "access-requests", size: size) { seen in
            let named = try await self.named(seen)
            return WorkItem(
                seen.party == .patient
                    ? localized("Records at \(named.custodian)") : named.patient,
                path: named.request.path, detail: named.sentence,
                badge: seen.isAwaited ? localized("To answer") : named.status,
                isUrgent: seen.isAwaited || named.needsSignature)
        }
        let isOfficer = try caller.member == node.identity.member && caller.holds(.privacyOfficer)
        guard !items.isEmpty || isOfficer else { return [] }
        return [
            { html in
                html.section(localized("Access requests"), id: "access-requests") { html in
                    html.worklist(items, empty: "No request awaits your answer.")
                    if isOfficer { html.buttonRow(Self.reportTitle, Self.reportPath) }
                }
            }
        ]
    }

    /// The request that the path names.
    func request() async throws -> RecordsRequest.Seen {
        try requireNoQuery()
        let id = call.argument(0)
        let all = try await node.recordsRequests.all(for: reader)
        guard let found = all.first(where: { "\($0.kept.request.id)" == id }) else {
            throw NodeError(
                .notFound, "you have no access request with this id",
                hint: "only the requester, the patient and those who answer see a request, and it "
                    + "expires after \(RecordsRequests.lifetimeDays) days")
        }
        return found
    }

    func requesterName(_ request: RecordsRequest) async throws -> String? {
        try await releaseNames.staffName(of: request.requester) ?? request.requesterName
    }

    private func named(_ seen: RecordsRequest.Seen) async throws -> NamedRequest {
        let requests = node.recordsRequests
        let request = seen.kept.request
        guard let found = try records.index.found(record: seen.kept.patient) else {
            throw NodeError(.gone, "the patient of this request was erased")
        }
        if [.staff, .approver].contains(seen.party) { try seen.kept.noteRead(reader) }
        let patient: String
        if seen.party == .approver, let asked = seen.approvals {
            patient = try await releaseNames.patientName(in: asked)
        } else {
            patient = try await Account.name(ofPatient: found.row, reader)
        }
        return NamedRequest(
            seen: seen, row: found.row, patient: patient,
            requester: try await requesterName(request) ?? localized("A clinician"),
            grantee: try accounts.memberName(request.grantee),
            custodian: try accounts.memberName(request.custodian),
            isExpired: request.answer == nil && requests.isExpired(seen.kept),
            policy: try requests.policy(of: request.custodian))
    }
}
