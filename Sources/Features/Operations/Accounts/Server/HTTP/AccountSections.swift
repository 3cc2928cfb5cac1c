package import CairnKit
import Governance

extension AccountsFeature: PageContributor, ChartContributor, HomeLayout {
    package static let assets = [
        "invitation.js": Asset.File(PackageResources.invitation_js, Asset.script),
        "accounts.css": Asset.File(PackageResources.accounts_css, "text/css; charset=utf-8"),
    ]

    package static func actions(for patient: StoredVersion, _ context: RouteContext)
        -> [PatientAction]
    {
        guard patient.sidecar.origin == nil, AccountHandler(context: context).holds(inviters) else {
            return []
        }
        let path = "/patients/\(patient.row.fhirID)/accounts"
        return [PatientAction(localized("Online access"), path, group: .administration)]
    }

    /// Notices about the account come first.
    package static func arrange(_ sections: [PageSection], _ context: RouteContext) async throws
        -> [PageSection]
    {
        guard try context.caller.member == context.node.identity.member else { return sections }
        let handler = AccountHandler(context: context)
        return try await [handler.restoredNotice(), handler.endedNotice()].compactMap { $0 }
            + sections
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, call.caller?.member == handlers.node.identity.member else {
            return nil
        }
        let waiting = try await AccountHandler(context: RouteContext(handlers, call)).waiting()
        guard !waiting.isEmpty else { return nil }
        return {
            $0.section(localized("Passkeys to activate"), id: "activations", listing: waiting)
        }
    }

    /// A user whose account gives access to nothing lands on the network page, and is told why.
    package static func section(_ slot: PageSlot, for caller: Caller?, _ handlers: Handlers)
        -> PageSection?
    {
        guard case .network = slot, caller?.roles.isEmpty == true else { return nil }
        let text = localized("Your account is suspended. Ask an administrator to reinstate it.")
        return { $0.paragraph(text, style: "alert") }
    }
}

/// Sections of the home page.
extension AccountHandler {
    /// Long enough for somebody who rarely logs in.
    private static let restoredNoticeMs = Duration.days(30).ms

    /// The passkeys that wait for the caller's signature.
    fileprivate func waiting() async throws -> [WorkItem] {
        guard holds(AccountsFeature.staff) else { return [] }
        let nowMs = clock()
        let recent = try store.rows(withKey: Invitation.answeredKey).filter {
            UInt64(clamping: $0.row.lastUpdatedMs) + Roster.waitingMs > nowMs
        }
        var items: [WorkItem] = []
        for invitation in try await store.open(recent).map(\.value)
        where invitation.state(atMs: nowMs) == .answered && maySign(invitation) {
            guard try proposal(for: invitation)?.isAwaited != false,
                let account = try await account(invitation.person)
            else { continue }
            let isLost = invitation.purpose == .restoration
            items.append(
                WorkItem(
                    account.name, path: account.path, badge: isLost ? localized("locked out") : nil,
                    isUrgent: isLost))
        }
        return items
    }

    /// For a patient or guardian whose access was ended or has expired.
    fileprivate func endedNotice() throws -> PageSection? {
        guard StaffSignatures.arePatientRoles(try caller.roles.map(\.rawValue)),
            try reader.request.own.isEmpty
        else { return nil }
        let text = localized("This account has no access to a record. Ask the staff to invite you.")
        return { $0.paragraph(text, style: "alert") }
    }

    /// Derived from the ledger, so staff cannot suppress the notice by replacing the invitation.
    fileprivate func restoredNotice() async throws -> PageSection? {
        let person = try handlers.ledgerPerson(call)
        let nowMs = clock()
        let given = person.keys.filter { $0.fromMs > 0 && $0.fromMs <= nowMs }
        guard let key = given.max(by: { $0.fromMs < $1.fromMs }),
            key.fromMs + Self.restoredNoticeMs > nowMs
        else { return nil }
        let invitation: Invitation? = await FailureLog.attempt("reading an invitation") {
            try await store.get("\(person.id)")?.value
        }
        let signers = try await names(
            of: invitation?.key?.id == key.id ? invitation?.signers ?? [] : [])
        return { html in
            html.section(localized("Your access was restored"), id: "restored") { html in
                html.element("p") { $0.time(ms: Int64(clamping: key.fromMs)) }
                html.facts([(localized("Signed by"), signers.joined(separator: ", "))])
                html.element(
                    "p",
                    localized(
                        """
                        A new key was added to your account. Remove any key that you have lost. \
                        If you did not ask for the new one, remove it and tell the privacy officer.
                        """))
                html.buttonRow(localized("Your keys"), "/keys")
            }
        }
    }
}
