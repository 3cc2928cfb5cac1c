package import FeatureKit

/// VCF files and Beacon queries.
package enum GenomesFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
