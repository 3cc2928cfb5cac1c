import CairnKit
import PublicAnchor

/// Options of `cairn serve` for a public anchor.
struct AnchorOptions: ParsableArguments {
    @Option(help: "Anchor checkpoints on an EVM chain: its JSON-RPC URL, or @FILE that holds it.")
    var anchorRPC: String?

    @Option(help: "The least time between two anchors. (default: 60)")
    var anchorMinutes: UInt32?

    @Option(help: "The highest gas price to pay. (default: 100)")
    var anchorMaxGwei: UInt32?

    @Option(help: "The blocks that make one final. (default: the chain's finalized block)")
    var anchorConfirmations: UInt32?

    /// - Throws: `CommandFailure` with status 2.
    func plan() throws -> AnchorPlan? {
        guard let anchorRPC else {
            if (anchorMinutes ?? anchorMaxGwei ?? anchorConfirmations) == nil { return nil }
            throw CommandFailure.usage(
                "anchor options require an endpoint", hint: "add --anchor-rpc URL")
        }
        return AnchorPlan(
            try EVMEndpoint(anchorRPC, confirmations: anchorConfirmations.map { UInt64($0) }),
            minutes: anchorMinutes, gweiMax: anchorMaxGwei)
    }
}
