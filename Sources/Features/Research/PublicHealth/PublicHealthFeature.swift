package import CairnKit
import Sharing

/// Case reports and syndromic surveillance.
package enum PublicHealthFeature: NodeFeature, StoreOwner, NoticeKindProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, ShareExchange.self,
    ]
    package static let stores = [
        ReportingDuties.store, CaseRegister.store, CaseRegister.formerFolder, Surveillance.store,
    ]
    package static let noticeKinds: [Notice.Kind] = [
        .caseReported, .caseQuestion, .outbreakSuspected,
    ]

    package static func open(_ context: NodeContext) throws {
        let duties = try ReportingDuties(context)
        let register = try CaseRegister(context, duties)
        try register.addMigration(context)
        context.services.add(duties, as: (any BlockObserver).self, (any HealthSource).self)
        let questions = CaseQuestions(context)
        context.services.add(questions, as: (any RecordNoticeSource).self)
        context.services.add(
            CaseReporter(context, duties, questions), as: (any BackgroundWorker).self,
            (any BlockObserver).self)
        context.services.add(register, as: (any RecordNoticeSource).self)
        context.services.add(
            CaseReceiver(context, register), as: (any BackgroundWorker).self,
            (any BlockObserver).self, (any MemberCallHandler).self)
        context.services.add(
            SyndromeCounter(context, duties), as: (any ErasureParticipant).self,
            (any MemberCallHandler).self)
        context.services.add(
            try Surveillance(context, duties), as: (any BackgroundWorker).self,
            (any RecordNoticeSource).self)
    }
}

extension CairnNode {
    var reportingDuties: ReportingDuties { services[ReportingDuties.self] }
    var caseReporter: CaseReporter { services[CaseReporter.self] }
    var caseQuestions: CaseQuestions { services[CaseQuestions.self] }
    var caseRegister: CaseRegister { services[CaseRegister.self] }
    var surveillance: Surveillance { services[Surveillance.self] }
}
