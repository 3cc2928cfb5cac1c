package import FeatureKit

/// HL7 version 2 messages.
package enum HL7v2Feature: NodeFeature {
    package static func open(_ context: NodeContext) {}
}
