import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

/// Who may sign a checkpoint of some size, with which keys, and how many make it final.
final class CheckpointVoters: Sendable {
    private let origin: String
    private let reader: LedgerReader
    private let engine: LedgerEngine
    /// Header leaf index by height, for blocks that changed members, keys or the quorum.
    private let seals = Mutex<[UInt64: UInt64]>([:])
    /// All members, as read at a height or later.
    private let listed = Mutex<(height: UInt64, members: [PeerDirectory.Member])?>(nil)

    init(origin: String, reader: LedgerReader, engine: LedgerEngine) {
        self.origin = origin
        self.reader = reader
        self.engine = engine
    }

    /// The cosignature keys of the members that the first `size` leaves admit.
    func keys(size: UInt64) throws -> [NoteKey] {
        try members(size: size).map { member, key in
            NoteKey(name: "\(origin)/\(member)", algorithm: .cosignature, publicKey: key)
        }
    }

    /// The key with which a member signs as the log; none if it is no member at that size.
    func logKeys(of member: Identifier?, size: UInt64) throws -> [NoteKey] {
        try members(size: size).filter { $0.id == member }.map {
            NoteKey(name: origin, algorithm: .ed25519, publicKey: $0.key)
        }
    }

    /// The quorum that the first `size` leaves have decided.
    func quorum(size: UInt64) throws -> WireFinalityQuorum {
        try Consensus.quorum(engine.state.overlay) { try seal(ofBlock: $0) < size }
    }

    /// The members after the first `size` leaves, each with its checkpoint key at that point.
    private func members(size: UInt64) throws -> [(id: Identifier, key: [UInt8])] {
        try allMembers().compactMap { member in
            guard try seal(ofBlock: member.since) < size else { return nil }
            if let until = member.until, try seal(ofBlock: until) < size { return nil }
            let former = try member.formerCheckpointKeys.first {
                try seal(ofBlock: $0.until) >= size
            }
            return (member.id, former?.key ?? member.checkpointKey)
        }
    }

    private func allMembers() throws -> [PeerDirectory.Member] {
        let height = engine.head.tip.height
        if let known = listed.withLock({ $0 }), known.height == height { return known.members }
        let members = try PeerDirectory(state: engine.state).members()
        listed.withLock { $0 = (height, members) }
        return members
    }

    private func seal(ofBlock height: UInt64) throws -> UInt64 {
        if let known = seals.withLock({ $0[height] }) { return known }
        let leaf = try reader.requireHeader(height).logSize
        seals.withLock { $0[height] = leaf }
        return leaf
    }
}
