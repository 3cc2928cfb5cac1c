import Sharing
import MemberCalls
package import FeatureKit
import NodeSupport

/// Case reports and syndromic surveillance.
package enum PublicHealthFeature: NodeFeature, StoreOwner, NoticeKindProvider {
    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, ShareExchange.self,
    ]
    package static let stores = [
        ReportingDuties.store, CaseRegister.store, CaseReceiver.legacyStore, Surveillance.store,
    ]
    package static let noticeKinds: [Notice.Kind] = [.caseReported, .outbreakSuspected]

    package static func open(_ context: NodeContext) throws {
        let duties = try ReportingDuties(context)
        let register = try CaseRegister(context, duties)
        context.services.add(duties)
        context.services.add(CaseReporter(context, duties))
        context.services.add(register)
        context.services.add(try CaseReceiver(context, register))
        context.services.add(SyndromeCounter(context, duties))
        context.services.add(try Surveillance(context, duties))
    }
}

extension CairnNode {
    var reportingDuties: ReportingDuties { services[ReportingDuties.self] }
    var caseReporter: CaseReporter { services[CaseReporter.self] }
    var caseRegister: CaseRegister { services[CaseRegister.self] }
    var surveillance: Surveillance { services[Surveillance.self] }
}
