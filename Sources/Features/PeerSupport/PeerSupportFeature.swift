package import FeatureKit

/// Patients with the same condition find each other.
package enum PeerSupportFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
