package import FeatureKit

/// C-CDA and International Patient Summary documents.
package enum ClinicalDocumentsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
