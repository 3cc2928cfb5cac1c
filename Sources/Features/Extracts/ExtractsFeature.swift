package import FeatureKit

/// De-identified tables for approved studies.
package enum ExtractsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
