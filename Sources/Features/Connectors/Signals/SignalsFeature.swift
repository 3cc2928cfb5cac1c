package import FeatureKit
import NodeSupport

/// EDF and BDF recordings: import, time windows and heart rate.
package enum SignalsFeature: NodeFeature {
    package static func open(_ context: NodeContext) { context.services.add(EDFImporter()) }
}
