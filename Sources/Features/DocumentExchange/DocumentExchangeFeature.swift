package import FeatureKit

/// IHE MHD and XDS.b.
package enum DocumentExchangeFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
