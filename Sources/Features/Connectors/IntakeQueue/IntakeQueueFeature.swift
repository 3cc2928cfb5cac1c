import Erasure
package import CairnKit
import PatientIdentity

/// Opens the intake service, and gives it the routes, pages and commands for imports and their
/// queue.
package enum IntakeQueueFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [IntakeService.self]

    package static let stores = [QueueRemainders.declaration]

    package static func open(_ context: NodeContext) throws {
        let intake = IntakeService(
            context.access, authors: Permissions.authors, purpose: PurposeOfUse.usual,
            matcher: IdentityMatcher())
        context.services.add(intake)
        let worker = ImportWorker(intake, context)
        context.services.add(
            worker, as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any ImportFollower).self, (any PendingWriteObserver).self)
        context.services.add(
            try QueueRemainders(worker, context), as: (any ErasureParticipant).self,
            (any RemainderSource).self)
    }
}

extension CairnNode {
    var intake: IntakeService { services[IntakeService.self] }
}

private struct IdentityMatcher: PatientMatcher {
    func patient(describedBy described: JSONView, mayCorrect: Bool, as reader: RecordReader) throws
        -> FoundRecord?
    {
        switch try PatientResolver(reader).identify(described, mayCorrect: mayCorrect) {
        case .known(let found): found
        case .unknown: nil
        case .unclear(let reason): throw Unmappable(reason)
        }
    }

    func mayDescribe(_ described: JSONView, _ patient: JSONView) -> Bool {
        described.mayDescribe(patient)
    }
}
