package import FeatureKit
import LedgerRuntime
import NodeSupport

/// Enrols devices, stores their readings by a filter policy, and raises alerts.
package enum DevicesFeature: NodeFeature, SiteFileOwner {
    package static let siteFiles = [SiteFile("mqtt.json", isSecret: true)]

    package static func open(_ context: NodeContext) throws {
        let service = DeviceService(context.access)
        context.services.add(service)
        context.services.add(service.alerts)
        context.services.add(SilenceWatch(service, context.services))
        context.services.add(
            MQTTSubscriber(
                try MQTTSettings(in: context.configuration.directory), service, context.services))
    }
}

extension CairnNode {
    var devices: DeviceService { services[DeviceService.self] }
}
