package import NodeSupport

/// Studies that members approve, and patients' choices about research.
package enum StudiesFeature: Feature {}
