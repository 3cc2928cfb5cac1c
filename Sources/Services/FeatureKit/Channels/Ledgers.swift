package import Identity
package import LedgerCore
package import LedgerRuntime
import NodeSupport
package import Proofs
import Synchronization

/// The ledgers of one node: `main`, and the private channels that its member is in.
package final class Ledgers: Sendable {
    package let main: ChannelLedger
    private let state = Mutex(State())

    private struct State {
        /// Of each channel that this node should run, as `main` has them.
        var members: [String: Set<Identifier>] = [:]
        var open: [String: ChannelLedger] = [:]
        var readOnly: Set<String> = []
    }

    /// The same for a channel that does not exist and one that the caller is not in.
    private static let unknown = NodeError(
        .notFound, "channel not found on this node",
        hint: "`cairn channel list` shows your member's channels")

    init(_ main: ChannelLedger) { self.main = main }

    /// The private channels that this node should run, sorted.
    package var names: [String] { state.withLock { $0.members.keys.sorted() } }
    /// Those that are open.
    package var channels: [ChannelLedger] { names.compactMap { self[$0] } }
    /// All that are open, also those that this node should stop.
    package var opened: [ChannelLedger] { state.withLock { Array($0.open.values) } }

    /// Those that their members have closed.
    package var readOnly: Set<String> {
        get { state.withLock { $0.readOnly } }
        set { state.withLock { $0.readOnly = newValue } }
    }

    /// An open ledger, `main` too.
    package subscript(name: String) -> ChannelLedger? {
        name == NodeIdentity.channel ? main : state.withLock { $0.open[name] }
    }

    /// A ledger for the node's own work.
    ///
    /// - Throws: `NodeError.notFound`, or `unavailable` if it should be open and is not.
    package func require(_ name: String) throws -> ChannelLedger {
        if let ledger = self[name] { return ledger }
        guard names.contains(name) else { throw Ledgers.unknown }
        throw NodeError(
            .unavailable, "channel \(name) is not open on this node yet",
            hint: "try again in a moment; if that fails, the node's log says why")
    }

    /// A ledger for a request.
    package func require(_ name: String, for caller: Caller?) throws -> ChannelLedger {
        guard admits(caller, to: name) else { throw Ledgers.unknown }
        return try require(name)
    }

    /// Whether somebody may use a channel: a private one is for its members' staff.
    package func admits(_ caller: Caller?, to name: String) -> Bool {
        if name == NodeIdentity.channel { return true }
        guard let caller, caller.scope == nil else { return false }
        return isMember(caller.member, of: name)
            && caller.roles.contains { $0 != .patient && $0 != .guardian }
    }

    /// Whether a member shares a private channel with this one.
    package func isMember(_ member: Identifier, of name: String) -> Bool {
        state.withLock { $0.members[name]?.contains(member) == true }
    }

    /// Sets which channels this node should run, with their members.
    ///
    /// - Returns: whether that is a change.
    package func expect(_ members: [String: Set<Identifier>]) -> Bool {
        state.withLock { state in
            defer { state.members = members }
            return state.members != members
        }
    }

    /// Changes the guards of every ledger, before the node runs.
    package func changeGuards(_ change: (inout WriteGuards) throws -> Void) rethrows {
        try change(&main.engine.guards)
        for ledger in opened { ledger.engine.guards = main.engine.guards }
    }

    /// Adds an open channel, or removes it.
    package func set(_ ledger: ChannelLedger?, as name: String) {
        state.withLock { $0.open[name] = ledger }
    }
}

extension NodeContext {
    /// `main`, and the private channels as they open.
    package var ledgers: Ledgers { services[Ledgers.self] }
}

/// A service with background work on each private channel, at the member's primary.
package protocol ChannelWorker: Sendable {
    /// Works until it is cancelled, when the channel stops.
    func run(on channel: ChannelLedger) async
}

/// A service that sees clients' intents before a private channel orders them.
package protocol ChannelValidator: Sendable {
    /// Throws to refuse the intent. Its signatures are not verified yet.
    func validate(_ intent: Intent, _ stamps: [EStamp], on channel: ChannelLedger) async throws
}

/// A service that proves a private channel's state to outsiders.
package protocol ChannelProofSource: Sendable {
    /// A proof file for the entry under a key.
    func proof(ofState key: [UInt8], on channel: ChannelLedger, main maker: ProofMaker)
        async throws -> [UInt8]
}
