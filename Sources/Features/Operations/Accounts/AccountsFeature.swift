package import CairnKit
import Governance
import Portal

/// Accounts without a terminal: invitations for patients, guardians and staff, and the restoration
/// of lost access (docs/guides/accounts.md).
///
/// A link grants nothing. It lets its holder offer a passkey, which counts once staff have entered
/// the code from that device and signed for it on the ledger.
package enum AccountsFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any ChartContributor.Type).self, (any EndpointProvider.Type).self,
        (any HomeLayout.Type).self, (any NodeFeature.Type).self, (any PageContributor.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [LinkedAccounts.self, Roster.self]

    package static func open(_ context: NodeContext) {
        let invitations = Invitations(context)
        context.services.add(
            LinkNotices(
                invitations: invitations, queue: RetryQueue("account-mail", context.services)),
            as: (any AccountLinkObserver).self, (any BackgroundWorker).self,
            (any RecordNoticeSource).self)
        context.services.add(
            invitations, as: (any IntentValidator).self, (any MailLanguageSource).self,
            (any MemberCallHandler).self)
    }

    /// Sets the mail server for a node's invitations. Without one, they are only shown.
    package static func sendInvitations(of node: CairnNode, through server: MailServer?) {
        node.services[Invitations.self].mailServer.withLock { $0 = server }
    }
}
