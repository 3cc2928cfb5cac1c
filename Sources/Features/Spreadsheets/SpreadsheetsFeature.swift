package import FeatureKit

/// Patients and observations from CSV.
package enum SpreadsheetsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
