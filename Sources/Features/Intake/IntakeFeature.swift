package import FeatureKit

/// Imports files and messages of other systems.
package enum IntakeFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
