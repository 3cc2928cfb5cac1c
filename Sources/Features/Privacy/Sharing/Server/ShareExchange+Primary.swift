import FeatureKit

/// Replicas get copies from their member's primary.
extension ShareExchange: PrimaryWorker {}
