package import FeatureKit

/// DICOMweb and the viewer.
package enum ImagingFeature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
