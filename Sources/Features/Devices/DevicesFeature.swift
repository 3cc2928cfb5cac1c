package import FeatureKit

/// Devices and remote monitoring.
package enum DevicesFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
