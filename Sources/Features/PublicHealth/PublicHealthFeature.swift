package import FeatureKit

/// Case reports and syndromic surveillance.
package enum PublicHealthFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
