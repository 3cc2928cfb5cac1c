package import FeatureKit

/// Regression across members, and second opinions.
package enum ModelsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
