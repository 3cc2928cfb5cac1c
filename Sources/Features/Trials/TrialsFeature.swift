package import FeatureKit

/// Invitations to trials.
package enum TrialsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
