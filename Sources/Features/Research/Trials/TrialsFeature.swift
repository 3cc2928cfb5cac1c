package import CairnKit
import Studies

/// Members screen their own patients for a trial, and their clinicians invite them.
package enum TrialsFeature: NodeFeature, StoreOwner, NoticeKindProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        Invitations.self, MemberCalls.self, StudyService.self,
    ]
    package static let stores = [TrialRegistry.declaration, Invitations.formerFolder]
    package static let noticeKinds: [Notice.Kind] = [.trialInvitation]

    package static func open(_ context: NodeContext) throws {
        let registry = try TrialRegistry(context)
        let invitations = Invitations(context)
        try invitations.addMigration(context)
        context.services.add(
            registry, as: (any BackgroundWorker).self, (any MemberCallHandler).self)
        context.services.add(invitations, as: (any RecordNoticeSource).self)
        context.services.add(Screening(context, invitations))
        context.services.add(Enrolments(context), as: (any MemberCallHandler).self)
    }
}

extension Notice.Kind {
    /// For a patient or a guardian: the study's id.
    static let trialInvitation = Notice.Kind(
        "trial-invitation", isAwaited: true, headline: "You are invited to a clinical trial"
    ) { "you are invited to a clinical trial: cairn trial show \($0)" }
}

extension CairnNode {
    var trials: TrialRegistry { services[TrialRegistry.self] }
    var trialInvitations: Invitations { services[Invitations.self] }
    var trialEnrolments: Enrolments { services[Enrolments.self] }
    var screening: Screening { services[Screening.self] }
}
