package import FeatureKit
import NodeSupport

/// Files what other systems send with the right patient, and queues what needs a person.
package enum IntakeFeature: NodeFeature, StoreOwner {
    package static let stores = [QueueRemainders.declaration]

    package static func open(_ context: NodeContext) throws {
        let intake = IntakeService(context.access)
        context.services.add(intake)
        let worker = ImportWorker(intake, context)
        context.services.add(worker)
        context.services.add(try QueueRemainders(worker, context))
    }
}

extension CairnNode {
    var intake: IntakeService { services[IntakeService.self] }
}
