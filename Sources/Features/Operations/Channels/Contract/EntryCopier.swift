package import Contracts
package import LedgerCore
import SwiftProtobuf

/// Writes main's members, nodes, staff and settings into a channel's state, under the same keys, so
/// that authorisation and finality work there unchanged. Heights become the channel's own.
package struct EntryCopier {
    private let channel: String
    private let height: UInt64
    private let timeMs: UInt64

    /// For a block of a channel.
    package init(channel: String, height: UInt64, timeMs: UInt64) {
        self.channel = channel
        self.height = height
        self.timeMs = timeMs
    }

    /// The single entries that a channel follows. They come first, then members, nodes, people and
    /// their keys, because each depends on those before.
    package var settings: [StateKey] {
        [.channel(channel), .contracts, .parameters, .quorum, .etcd, .authorities]
    }

    /// Copies an entry of main, or ignores it if the channel has no use for it.
    package func copy(_ key: StateKey, _ value: [UInt8]?, to state: inout StateOverlay) throws {
        guard let value else {
            if key == .authorities, try state.value(key) != nil { state.remove(key) }
            return
        }
        switch key {
        case .channel(channel): try copy(channel: decoded(value), &state)
        case .contracts: try copy(table: decoded(value), &state)
        case .parameters: state.set(key, try decoded(value) as WireParameters)
        case .authorities: state.set(key, try decoded(value) as WireAttributeAuthorities)
        case .quorum: try copy(quorum: decoded(value), &state)
        case .etcd:
            guard var etcd = try Consensus.etcd(state) else { return }
            etcd.endpoints = try (decoded(value) as WireEtcdState).endpoints
            state.set(key, etcd)
        default: try copy(identity: key, value, &state)
        }
    }

    private func copy(identity key: StateKey, _ value: [UInt8], _ state: inout StateOverlay) throws
    {
        if let id = Digest(key.bytes.dropFirst()), key == .key(id) {
            let entry: WireKeyState = try decoded(value)
            if try has(StateKey.person, entry.person, state) { state.set(key, entry) }
        }
        guard let id = Identifier(key.bytes.dropFirst()) else { return }
        switch key {
        case .member(id): try copy(member: decoded(value), id, &state)
        case .node(id): try copy(node: decoded(value), id, &state)
        case .person(id):
            let person: WirePersonState = try decoded(value)
            guard try has(StateKey.member, person.member, state),
                try person.worksOnChannels || state.value(key) != nil
            else { return }
            state.set(key, person)
        default: break
        }
    }

    private func copy(channel main: WireChannelState, _ state: inout StateOverlay) throws {
        var entry = main
        entry.agreements = []
        entry.url = ""
        entry.keyDigest = [UInt8]().field
        state.set(.channel(channel), entry)
        if entry.isClosed { try copy(table: ContractVersions.table(state), &state) }
    }

    /// `members` is listed, though paused, because its version selects the stricter rules.
    /// `channels` is never paused, or the channel could not learn that it has resumed.
    private func copy(table main: WireContractsState, _ state: inout StateOverlay) throws {
        let isClosed = try state.channel(channel)?.isClosed == true
        var table = WireContractsState()
        for var row in main.contracts {
            switch Contracts.Name(rawValue: row.name) {
            case .members:
                row.oldest = 1
                row.paused = true
            case .channels: row.paused = false
            case let name where name.runsOnChannels: row.paused = row.paused || isClosed
            default: continue
            }
            table.contracts.append(row)
        }
        state.set(.contracts, table)
    }

    private func copy(quorum main: WireQuorumState, _ state: inout StateOverlay) throws {
        guard var change = main.changes.last, try change.quorum != Consensus.quorum(state) else {
            return
        }
        change.height = height
        var entry = try state.value(.quorum, as: WireQuorumState.self) ?? WireQuorumState()
        entry.changes.append(change)
        state.set(.quorum, entry)
    }

    private func copy(
        member main: WireMemberState, _ id: Identifier, _ state: inout StateOverlay
    ) throws {
        guard try state.channel(channel)?.memberIDs.contains(id) == true else { return }
        let known = try state.value(.member(id), as: WireMemberState.self)
        var entry = known ?? WireMemberState()
        if known == nil {
            entry.since = height
        } else if entry.description_p.checkpointKey != main.description_p.checkpointKey {
            entry.former.append(former(.checkpoint(entry.description_p.checkpointKey)))
        }
        entry.description_p = main.description_p
        entry.administrators = main.administrators
        if main.isStruck, !entry.isStruck {
            entry.until = height
            entry.untilMs = timeMs
        }
        state.set(.member(id), entry)
        var roll = try state.value(.roll, as: WireMembersRoll.self) ?? WireMembersRoll()
        let others = roll.members.compactMap { Identifier($0) }.filter { $0 != id }
        roll.members = (others + (entry.isStruck ? [] : [id])).sorted().map { $0.bytes.field }
        state.set(.roll, roll)
    }

    /// Copies a node and the entries of its signing keys. Otherwise a relay could omit the keys,
    /// and so block the node from signing.
    private func copy(
        node main: WireNodeState, _ id: Identifier, _ state: inout StateOverlay
    ) throws {
        guard try has(StateKey.member, main.description_p.member, state) else { return }
        let known = try state.value(.node(id), as: WireNodeState.self)
        var entry = known ?? WireNodeState()
        if known == nil {
            entry.since = height
        } else if entry.description_p.stampKey != main.description_p.stampKey {
            entry.former.append(former(.stamp(entry.description_p.stampKey)))
        }
        entry.description_p = main.description_p
        entry.retired = main.retired
        let inForce = main.stampKeys
        for index in entry.former.indices {
            entry.former[index].ended = !inForce.contains(entry.former[index].key.stamp)
        }
        state.set(.node(id), entry)
        for wire in entry.everyStampKey {
            guard let parsed = try? PublicKey(wire) else { throw Refusal(.proofInvalid) }
            var key = WireKeyState()
            key.key = wire
            key.node = id.bytes.field
            key.revoked = !inForce.contains(wire)
            state.set(.key(parsed.id), key)
        }
    }

    private func former(_ key: WireKnownKey.OneOf_Key) -> WireFormerKey {
        var former = WireFormerKey()
        former.key.key = key
        former.until = height
        former.ended = true
        return former
    }

    private func has(
        _ key: (Identifier) -> StateKey, _ id: some Sequence<UInt8>, _ state: StateOverlay
    ) throws -> Bool {
        try Identifier(id).flatMap { try state.value(key($0)) } != nil
    }

    private func decoded<Message: SwiftProtobuf.Message>(_ value: [UInt8]) throws -> Message {
        do { return try Wire.entry(Message.self, from: value) } catch {
            throw Refusal(.proofInvalid)
        }
    }
}

extension WirePersonState {
    /// Whether the person is staff. Channels know no patients or guardians.
    package var worksOnChannels: Bool {
        roles.contains { $0 != Role.patient.rawValue && $0 != Role.guardian.rawValue }
    }
}
