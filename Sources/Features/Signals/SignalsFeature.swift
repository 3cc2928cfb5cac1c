package import FeatureKit

/// EDF and BDF recordings.
package enum SignalsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
