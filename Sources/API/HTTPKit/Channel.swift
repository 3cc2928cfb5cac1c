package import FeatureKit
import NodeSupport

extension Endpoint {
    /// The channel that a request's path names, if this route has `{channel}`: it comes first.
    package func channel(in arguments: [String]) -> String? {
        !arguments.isEmpty && pattern.contains("{channel}") ? arguments[0] : nil
    }
}

extension RouteHandler {
    /// The ledger that the path names, or else the query's `channel`, or else `main`.
    package var ledger: ChannelLedger {
        get throws {
            try ledger(
                named: call.endpoint.channel(in: call.arguments) ?? parameters.value("channel")
                    ?? CairnNode.channel)
        }
    }

    /// A ledger that the caller may use; any other is not found.
    package func ledger(named name: String) throws -> ChannelLedger {
        try node.ledgers.require(name, for: call.caller)
    }

    /// `main`, and the open private channels that the caller may use.
    package var visibleLedgers: [ChannelLedger] {
        [node.main] + node.ledgers.channels.filter { node.ledgers.admits(call.caller, to: $0.name) }
    }
}
