import Crypto
import FoundationEssentials
package import Identity
package import LedgerCore
import Synchronization

/// A node's current certificate, reissued on access once two thirds of its lifetime have passed or
/// its key or authority was replaced.
///
/// Its key is the node's transport key, which is on the ledger. Open connections keep the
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
        /// When it becomes valid, and when it is due for renewal.
        let beginMs: UInt64
        let renewalMs: UInt64
        /// The key and authority that it was issued with.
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

    /// Issues the first certificate for keys that never change.
    package convenience init(
        keys: NodeKeys, authority: [UInt8], node: Identifier, hosts: [String],
        clock: @escaping @Sendable () -> UInt64
    ) throws {
        try self.init(node: node, hosts: hosts, clock: clock) { (keys, authority) }
    }

    /// The certificate to present now. It expires with the authority's at the latest, and peers
    /// then refuse it as expired.
    package var current: NodeCertificate {
        let now = clock()
        let keys = keys()
        return state.withLock { state in
            // It is not yet valid if the clock was ahead when it was issued.
            let isOld =
                now < state.beginMs || now >= state.renewalMs
                || state.authority != keys.authority
                || state.transport != keys.keys.transport.rawRepresentation
            do {
                if isOld { state = try State(node, hosts, keys, atMs: now) }
            } catch { FailureLog.note("renewing this node's certificate", error) }
            return state.newest
        }
    }
}

extension NodeCertificates.State {
    fileprivate init(
        _ node: Identifier, _ hosts: [String], _ keys: (keys: NodeKeys, authority: [UInt8]),
        atMs now: UInt64
    ) throws {
        // The node must start even if its authority has expired: only a running node renews it.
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
