package import LedgerCore
package import NIOCore
import NIOPosix
import NodeSupport
import Synchronization

/// The open connections and which of them wait for a request, so that silent ones give way before
/// new ones have to wait.
///
/// A stranger may open connections and say nothing, send heads drop by drop, leave out a body, or
/// not read an answer. Near the limit the one that has been idle longest is closed; only those with
/// a request of somebody known under way are never touched, of which nobody has more than a share.
package final class OpenConnections: Sendable {
    private struct Connection {
        let channel: any Channel
        /// A number that grows with time; `nil` while somebody known has a request under way.
        var idleSince: UInt64?
        /// Whose request that is: a person, or a member's node.
        var holder: Identifier?
    }

    private struct State {
        var connections: [ObjectIdentifier: Connection] = [:]
        var clock: UInt64 = 0
    }

    private let state = Mutex(State())
    private let comfortable: Int
    /// Of these, what one holder's requests may keep.
    private let onesMax: Int

    /// - Parameter comfortable: connections that may be open before idle ones are closed.
    package init(comfortable: Int) {
        self.comfortable = comfortable
        onesMax = comfortable * 3 / 8
    }

    package var count: Int { state.withLock { $0.connections.count } }

    /// A new connection, idle until it is known who asks.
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

    /// It is known who asks: the connection keeps its place until the answer has ended.
    ///
    /// - Throws: `NodeError.busy` where the holder's other requests keep too many.
    package func keep(_ channel: any Channel, for holder: Identifier) throws {
        let isRoom = state.withLock { state in
            // Where there are few, nobody has too many.
            if state.connections.count > onesMax {
                let own = state.connections.values.count { $0.holder == holder }
                guard own < onesMax else { return false }
            }
            state.connections[ObjectIdentifier(channel)]?.idleSince = nil
            state.connections[ObjectIdentifier(channel)]?.holder = holder
            return true
        }
        guard isRoom else {
            throw NodeError(
                .busy, "you have too many concurrent requests on this node",
                hint: "wait for some of them to complete")
        }
    }

    /// Closes those that are left after the grace: one whose other end is gone without a word would
    /// be waited for until the system gives it up, a quarter of an hour later.
    package func endSoon() {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        loop.scheduleTask(in: GatewayLimits.transferGrace) { [self] in
            let left = state.withLock { state in state.connections.values.map { $0.channel } }
            for channel in left { channel.close(promise: nil) }
        }
    }

    /// A request has begun, of nobody known yet, or its answer has ended.
    func rest(_ channel: any Channel) {
        state.withLock { state in
            state.clock += 1
            state.connections[ObjectIdentifier(channel)]?.idleSince = state.clock
            state.connections[ObjectIdentifier(channel)]?.holder = nil
        }
    }
}
