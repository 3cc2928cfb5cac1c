package import LedgerCore

/// Who orders transactions, and how many members make a checkpoint final.
package enum Consensus {
    /// The version of the members contract with which both can change.
    package static let membersVersion: UInt32 = 5
    /// etcd advises at most seven members; two more leave room to replace some.
    package static let endpointsMax = 9
    /// A host name of 253 bytes with scheme and port.
    private static let endpointBytesMax = 267
    /// The most quorum changes in a ledger's life; the state keeps each.
    private static let quorumChangesMax = 1_000

    /// The etcd cluster that the members have chosen; `nil` while the founder's node orders.
    package static func etcd(_ state: StateOverlay) throws -> WireEtcdState? {
        try state.value(.etcd, as: WireEtcdState.self)
    }

    /// The cluster, if it orders the block of that height.
    package static func etcd(
        _ state: StateOverlay, ordering height: UInt64
    ) throws -> WireEtcdState? {
        try etcd(state).flatMap { $0.since <= height ? $0 : nil }
    }

    /// The quorum of the newest change that `holds`, given its height; else that of the genesis.
    /// It applies to private channels, and wherever `Validators` has no other rule.
    package static func quorum(
        _ state: StateOverlay, holds: (UInt64) throws -> Bool = { _ in true }
    ) throws -> WireFinalityQuorum {
        let changes = try state.value(.quorum, as: WireQuorumState.self)?.changes ?? []
        if let change = try changes.last(where: { try holds($0.height) }) { return change.quorum }
        return try state.value(.parameters, as: WireParameters.self)?.quorum ?? .majority
    }

    /// Whether a text is `http://` or `https://`, a host and perhaps a port, and nothing else.
    package static func isEndpoint(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        guard bytes.count <= endpointBytesMax,
            let scheme = ["https://", "http://"].first(where: { bytes.starts(with: $0.utf8) })
        else { return false }
        var host = bytes.dropFirst(scheme.utf8.count)
        if host.last != UInt8(ascii: "]"), let colon = host.lastIndex(of: UInt8(ascii: ":")) {
            // A node would trap when it connects to a port beyond 65,535.
            let digits = String(decoding: host[(colon + 1)...], as: UTF8.self)
            guard let port = UInt16(digits), port > 0, "\(port)" == digits else { return false }
            host = host[..<colon]
        }
        var allowed = "abcdefghijklmnopqrstuvwxyz0123456789.-_"
        if host.first == UInt8(ascii: "["), host.last == UInt8(ascii: "]") {
            host = host.dropFirst().dropLast()
            allowed = "0123456789abcdef:."
        }
        return !host.isEmpty && host.allSatisfy(allowed.utf8.contains)
    }

    /// Whether the ledger takes a list as a cluster's endpoints.
    package static func areEndpoints(_ list: [String]) -> Bool {
        (1...endpointsMax).contains(list.count) && list.allSatisfy(isEndpoint)
            && Set(list).count == list.count
    }

    /// Moves ordering to etcd from a height on, or names the cluster's new endpoints.
    static func useEtcd(_ endpoints: [String], _ since: UInt64, _ state: inout StateOverlay) throws
    {
        guard areEndpoints(endpoints) else { throw Refusal(.malformed) }
        var entry = try etcd(state) ?? WireEtcdState()
        guard entry.endpoints != endpoints else { throw Refusal(.alreadyExists) }
        if entry.endpoints.isEmpty { entry.since = since }
        entry.endpoints = endpoints
        state.set(.etcd, entry)
    }

    static func setQuorum(
        _ quorum: WireFinalityQuorum, _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        var entry = try state.value(.quorum, as: WireQuorumState.self) ?? WireQuorumState()
        guard quorum.isKnown, entry.changes.count < quorumChangesMax else {
            throw Refusal(.malformed)
        }
        guard try quorum != Consensus.quorum(state) else { throw Refusal(.alreadyExists) }
        var change = WireQuorumChange()
        change.height = context.height
        change.quorum = quorum
        entry.changes.append(change)
        state.set(.quorum, entry)
    }
}
