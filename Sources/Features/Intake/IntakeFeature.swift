package import FeatureKit
import NodeSupport

/// Files what other systems send with the right patient, and queues what needs a person.
package enum IntakeFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        let intake = IntakeService(context.access)
        context.services.add(intake)
        context.services.add(ImportWorker(intake, context))
    }
}

extension CairnNode {
    var intake: IntakeService { services[IntakeService.self] }
}
