import Crypto
import FoundationEssentials
package import Identity
package import LedgerCore
import Synchronization

/// The certificate that a node shows at each moment: issued anew when two thirds of its life are
/// over, or where its key or its authority was replaced, by whoever asks for it then, while the
/// node runs.
///
/// Its key is the node's transport key, which is on the ledger. Connections that stand keep the
/// certificate with which they were made.
package final class NodeCertificates: Sendable {
    /// A node's keys, and the certificate of its member's authority, DER, as they are now.
    package typealias Keys = @Sendable () -> (keys: NodeKeys, authority: [UInt8])

    private let node: Identifier
    private let hosts: [String]
    private let keys: Keys
    private let clock: @Sendable () -> UInt64
    private let state: Mutex<State>

    fileprivate struct State {
        let newest: NodeCertificate
        /// Its first moment, and the one from which on there is to be another one.
        let beginMs: UInt64
        let renewalMs: UInt64
        /// What it was made with.
        let transport: Data
        let authority: [UInt8]
    }

    /// The part of its life after which a certificate is issued anew.
    fileprivate static let usedPart = (parts: UInt64(2), of: UInt64(3))

    /// Issues the first one.
    ///
    /// - Parameters:
    ///   - hosts: names and addresses under which the node is reached.
    ///   - clock: milliseconds since 1970.
    package init(
        node: Identifier, hosts: [String], clock: @escaping @Sendable () -> UInt64,
        keys: @escaping Keys
    ) throws {
        self.node = node
        self.hosts = hosts
        self.keys = keys
        self.clock = clock
        state = Mutex(try State(node, hosts, keys(), atMs: clock()))
    }

    /// The same for keys that stay as they are.
    package convenience init(
        keys: NodeKeys, authority: [UInt8], node: Identifier, hosts: [String],
        clock: @escaping @Sendable () -> UInt64
    ) throws {
        try self.init(node: node, hosts: hosts, clock: clock) { (keys, authority) }
    }

    /// The one to show now. Once the authority's own has ended, it ends with that, and peers refuse
    /// it by name.
    package var current: NodeCertificate {
        let now = clock()
        let keys = keys()
        return state.withLock { state in
            // Before its beginning, where the clock was ahead when it was issued, nobody takes it.
            let isOld =
                now < state.beginMs || now >= state.renewalMs
                || state.authority != keys.authority
                || state.transport != keys.keys.transport.rawRepresentation
            if isOld, let next = try? State(node, hosts, keys, atMs: now) { state = next }
            return state.newest
        }
    }
}

extension NodeCertificates.State {
    fileprivate init(
        _ node: Identifier, _ hosts: [String], _ keys: (keys: NodeKeys, authority: [UInt8]),
        atMs now: UInt64
    ) throws {
        // A node starts also after the end of its authority, which only a running one replaces.
        let last = try MemberCertificate(der: keys.authority).notAfter.addingTimeInterval(-1)
        newest = try NodeCertificate(
            keys: keys.keys, authority: keys.authority, node: node, hosts: hosts,
            now: min(Date(timeIntervalSince1970: Double(now) / 1_000), last))
        let certificate = try MemberCertificate(der: newest.certificate)
        let end = certificate.notAfter
        beginMs = UInt64(max(0, certificate.notBefore.timeIntervalSince1970 * 1_000))
        let life = UInt64(max(0, end.timeIntervalSince1970 * 1_000 - Double(now)))
        let part = NodeCertificates.usedPart
        renewalMs = now + life / part.of * part.parts
        transport = keys.keys.transport.rawRepresentation
        authority = keys.authority
    }
}
