package import FeatureKit
package import Logging
package import NodeSupport

/// A feature with work that only a serving node does, because it needs the log or the network.
package protocol ServingFeature: Feature {
    /// Called once, before the node's workers start.
    static func willServe(_ node: CairnNode, _ logger: Logger)
    /// Works beside the node until it is cancelled.
    static func serve(_ node: CairnNode, _ logger: Logger) async
    /// Makes a check that is called twice a second, and logs what has changed since its last call.
    static func statusCheck(_ node: CairnNode, _ logger: Logger) -> (inout ProblemLog) -> Void
}

extension ServingFeature {
    package static func willServe(_ node: CairnNode, _ logger: Logger) {}
    package static func serve(_ node: CairnNode, _ logger: Logger) async {}
    package static func statusCheck(_ node: CairnNode, _ logger: Logger) -> (inout ProblemLog) ->
        Void
    {
        { _ in }
    }
}
