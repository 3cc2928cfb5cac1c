package import LedgerCore
package import NIOCore
import NIOPosix
import NodeSupport
import Synchronization

/// Tracks open connections, so that idle ones are closed before new ones have to wait.
///
/// An anonymous client can stay silent, trickle headers, withhold a body or not read a response.
/// Near the limit, the longest-idle connection is closed. Only connections with an authenticated
/// request in progress are exempt, and each caller's share of those is limited.
package final class OpenConnections: Sendable {
    private struct Connection {
        let channel: any Channel
        /// A logical time; `nil` while an authenticated request is in progress.
        var idleSince: UInt64?
        /// Whose request that is: a person, or a member's node.
        var holder: Identifier?

        mutating func set(idleSince: UInt64?, holder: Identifier?) {
            self.idleSince = idleSince
            self.holder = holder
        }
    }

    private struct State {
        var connections: [ObjectIdentifier: Connection] = [:]
        var clock: UInt64 = 0
    }

    private let state = Mutex(State())
    private let comfortable: Int
    /// Most connections that one holder's requests may keep.
    private let onesMax: Int

    /// - Parameter comfortable: connections that may be open before idle ones are closed.
    package init(comfortable: Int) {
        self.comfortable = comfortable
        onesMax = comfortable * 3 / 8
    }

    package var count: Int { state.withLock { $0.connections.count } }

    /// Registers a new connection, which is idle until a request is authenticated.
    func opened(_ channel: any Channel) {
        let surplus = state.withLock { state -> (any Channel)? in
            state.clock += 1
            state.connections[ObjectIdentifier(channel)] = Connection(
                channel: channel, idleSince: state.clock)
            guard state.connections.count > comfortable else { return nil }
            let idle = state.connections.filter { $0.value.idleSince != nil }
            let longest = idle.min { ($0.value.idleSince ?? 0) < ($1.value.idleSince ?? 0) }
            guard let longest, longest.key != ObjectIdentifier(channel) else { return nil }
            state.connections[longest.key] = nil
            return longest.value.channel
        }
        surplus?.close(promise: nil)
    }

    func closed(_ channel: any Channel) {
        state.withLock { _ = $0.connections.removeValue(forKey: ObjectIdentifier(channel)) }
    }

    /// Exempts an authenticated request's connection from eviction until its response ends.
    ///
    /// - Throws: `NodeError.busy` where the holder's other requests keep too many.
    package func keep(_ channel: any Channel, for holder: Identifier) throws {
        let isRoom = state.withLock { state in
            // Skip the count while the total is within one holder's limit.
            if state.connections.count > onesMax {
                let own = state.connections.values.count { $0.holder == holder }
                guard own < onesMax else { return false }
            }
            state.connections[ObjectIdentifier(channel)]?.set(idleSince: nil, holder: holder)
            return true
        }
        guard isRoom else {
            throw NodeError(
                .busy, "you have too many concurrent requests on this node",
                hint: "wait for some of them to complete")
        }
    }

    /// Closes the connections that remain after the grace period. Otherwise one whose peer vanished
    /// would last until TCP times out, a quarter of an hour later.
    package func endSoon() {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        loop.scheduleTask(in: GatewayLimits.transferGrace) { [self] in
            let left = state.withLock { state in state.connections.values.map { $0.channel } }
            for channel in left { channel.close(promise: nil) }
        }
    }

    /// Marks a connection idle: its request is not authenticated yet, or its response has ended.
    func rest(_ channel: any Channel) {
        state.withLock { state in
            state.clock += 1
            state.connections[ObjectIdentifier(channel)]?.set(idleSince: state.clock, holder: nil)
        }
    }
}
