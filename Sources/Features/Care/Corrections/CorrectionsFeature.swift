package import CairnKit
import Erasure
import Sharing

/// Corrections of records, notices to those who read them, and patients' requests for them.
package enum CorrectionsFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        Eraser.self, MemberCalls.self, ShareExchange.self,
    ]

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            MovedRecords(access: context.access), as: (any MoveRule).self, (any RecordMover).self)
        context.services.add(
            CorrectionLog(context), as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any MemberCallHandler).self, (any RecordNoticeSource).self)
        let requests = CorrectionRequests(context)
        try requests.addMigration(context)
        context.services.add(
            requests, as: (any BackgroundWorker).self,
            (any MemberCallHandler).self, (any RecordNoticeSource).self)
    }
}

extension CorrectionsFeature: StoreOwner {
    package static let stores = [CorrectionRequests.formerFolder]
}

extension CorrectionsFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .corrected, .correctionRequested, .correctionAnswered,
    ]
}

extension Notice.Kind {
    /// A record that one read was corrected: its `Type/id`, or its ledger id if one may not read it
    /// any more.
    static let corrected = Notice.Kind(
        "corrected", headline: "A record that you read has been corrected"
    ) { "a record that you read has been corrected: \($0)" }
    /// A patient disputes a record that one wrote: the request's id.
    static let correctionRequested = Notice.Kind(
        "correction-requested", isAwaited: true,
        headline: "A patient requests a correction of a record that you wrote"
    ) { "a patient requests a correction; answer in the console: /corrections/requests/\($0)" }
    /// One's request was answered: the `Task/id` with the outcome.
    static let correctionAnswered = Notice.Kind(
        "correction-answered", headline: "Your correction request was answered"
    ) { "your correction request was answered: cairn get \($0)" }
}

extension AccessControl {
    var corrections: CorrectionLog { services[CorrectionLog.self] }
    var correctionRequests: CorrectionRequests { services[CorrectionRequests.self] }
}
