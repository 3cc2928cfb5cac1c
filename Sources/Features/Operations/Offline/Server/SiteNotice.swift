package import CairnKit
import Consent

extension OfflineFeature: SiteNoticeContributor, LogInPageContributor {
    package static func logInSection(for head: HTTPRequest, _ handlers: Handlers) -> PageSection? {
        siteNotice(for: nil, handlers)
    }

    package static func siteNotice(for caller: Caller?, _ handlers: Handlers) -> PageSection? {
        let node = handlers.node
        if node.engine.departure != nil {
            let words = localized(
                "This organisation has left the network. Its records can be read, but not changed.")
            return { $0.element("p", [("class", "site-notice"), ("id", "left")], words) }
        }
        let notice = SiteNotice(
            status: node.outbox.status, withdrawals: node.services[OfflineWithdrawals.self].waiting,
            hasStaleCopies: node.access.copiesMayBeStale,
            caller: caller?.member == node.identity.member ? caller : nil)
        return { notice.write(&$0) }
    }
}

/// Staff see how many writes wait. Patients see what it means for them, and visitors only the time.
private struct SiteNotice {
    let status: OutboxStatus
    let withdrawals: [OfflineWithdrawals.Waiting]
    let hasStaleCopies: Bool
    let caller: Caller?

    private var isStaff: Bool {
        caller?.roles.contains { $0 != .patient && $0 != .guardian } == true
    }

    func write(_ html: inout HTML) {
        func notice(_ id: String, _ content: (inout HTML) -> Void) {
            html.element("p", [("class", "site-notice"), ("id", id), ("role", "status")], content)
        }
        if let sinceMs = status.offlineSinceMs {
            notice("offline") { html in
                let since = Local.minute(Int64(clamping: sinceMs))
                html.element("strong", localized("This site has been offline since \(since)."))
                for sentence in consequences { html.text(" " + sentence) }
            }
        } else if isStaff, status.waiting > 0 {
            notice("sending") { $0.text(localized("The connection is back.") + " " + waiting) }
        }
        guard let caller else { return }
        if hasStaleCopies, status.offlineSinceMs == nil { notice("stale") { $0.text(stale) } }
        let own = withdrawals.filter { $0.people.contains(caller.person) }
        // Staff who signed for a patient would take it to be about each chart that they open.
        if !own.isEmpty, caller.holds(.patient) || caller.holds(.guardian) {
            notice("withdrawn") { $0.text(Self.words(for: own)) }
        }
        let held = status.held + withdrawals.count { $0.refusal != nil }
        guard isStaff, held > 0 else { return }
        notice("held") { html in
            let words = localized("Offline changes that wait for the privacy officer: \(held).")
            if caller.holds(.privacyOfficer) {
                html.link(words, "/outbox")
            } else {
                html.text(words)
            }
        }
    }

    private var waiting: String {
        localized("Changes waiting to be sent: \(status.waiting + withdrawals.count).")
    }

    private var stale: String {
        localized("Records from other providers may be missing or out of date.")
    }

    private var consequences: [String] {
        guard caller != nil else { return [] }
        let saving =
            status.isEnabled && status.problem == nil
            ? localized(
                "What you save reaches other providers once the connection is back."
            )
            : localized("Records cannot be saved until the connection is back.")
        return (isStaff ? [waiting] : []) + [saving, stale]
    }

    private static func words(for own: [OfflineWithdrawals.Waiting]) -> String {
        let words = localized(
            """
            Your withdrawal or block applies at this site. Other providers do not know yet, and \
            can still read the copies that they have.
            """)
        guard own.contains(where: { $0.refusal != nil }) else { return words }
        return words + " " + localized("This change must be signed again. Please ask the staff.")
    }
}
