import CivilTime
import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

/// Who may sign a checkpoint of some size, with which keys, and how many make it final.
final class CheckpointVoters: Sendable {
    /// A change of validators or quorum that the former validators must confirm. They cosign the
    /// checkpoint that ends with its block, and until then nobody cosigns a later one.
    struct Handover {
        let size: UInt64
        /// Without the members that have been removed since, who cannot sign any more.
        let former: FinalityRule
    }

    /// What the ledger says at one height.
    private struct Listing {
        let height: UInt64
        let members: [PeerDirectory.Member]
        let changes: [(height: UInt64, rule: FinalityRule)]
        var handovers: [Handover] = []
        var cosigners: Set<Identifier> = []
    }

    /// How long former validators keep cosigning, so that bridges and trust files can follow.
    private static let graceMs = Duration.days(30).ms

    private let origin: String
    private let reader: LedgerReader
    private let engine: LedgerEngine
    /// The headers of blocks that changed members, keys, validators or the quorum, by height.
    private let headers = Mutex<[UInt64: Header]>([:])
    private let listed = Mutex<Listing?>(nil)

    init(origin: String, reader: LedgerReader, engine: LedgerEngine) {
        self.origin = origin
        self.reader = reader
        self.engine = engine
    }

    /// The name of a member's cosignatures.
    func name(_ member: Identifier) -> String { "\(origin)/\(member)" }

    /// The cosignature keys of the members that the first `size` leaves admit, or of some of them.
    func keys(size: UInt64, of some: [Identifier]? = nil) throws -> [NoteKey] {
        try members(size: size, listing()).filter { some?.contains($0.id) ?? true }.map {
            NoteKey(name: name($0.id), algorithm: .cosignature, publicKey: $0.key)
        }
    }

    /// The key with which a member signs as the log; none if it is no member at that size.
    func logKeys(of member: Identifier?, size: UInt64) throws -> [NoteKey] {
        try members(size: size, listing()).filter { $0.id == member }.map {
            NoteKey(name: origin, algorithm: .ed25519, publicKey: $0.key)
        }
    }

    /// The rule that the first `size` leaves have decided.
    func rule(size: UInt64) throws -> FinalityRule { try rule(size: size, listing()) }

    /// All handovers, oldest first.
    func handovers() throws -> [Handover] { try listing().handovers }

    /// The validators, and those that recently were.
    func cosigners() throws -> Set<Identifier> { try listing().cosigners }

    private func rule(size: UInt64, _ listing: Listing) throws -> FinalityRule {
        try listing.changes.last { try seal(ofBlock: $0.height) < size }?.rule
            ?? FinalityRule(
                validators: members(size: size, listing).map(\.id),
                quorum: Consensus.quorum(engine.state.overlay) { try seal(ofBlock: $0) < size })
    }

    /// The members after the first `size` leaves, each with its checkpoint key at that point.
    private func members(
        size: UInt64, _ listing: Listing
    ) throws -> [(id: Identifier, key: [UInt8])] {
        try listing.members.compactMap { member in
            guard try seal(ofBlock: member.since) < size else { return nil }
            if let until = member.until, try seal(ofBlock: until) < size { return nil }
            let former = try member.formerCheckpointKeys.first {
                try seal(ofBlock: $0.until) >= size
            }
            return (member.id, former?.key ?? member.checkpointKey)
        }
    }

    /// As read at the newest height or later.
    private func listing() throws -> Listing {
        let tip = engine.head.tip
        if let known = listed.withLock({ $0 }), known.height == tip.height { return known }
        var listing = Listing(
            height: tip.height, members: try PeerDirectory(state: engine.state).members(),
            changes: try Validators.changes(engine.state.overlay))
        let present = Set(listing.members.filter { $0.until == nil }.map(\.id))
        listing.cosigners = Set(try rule(size: .max, listing).validators)
        for change in listing.changes {
            let header = try header(change.height)
            let former = try rule(size: header.logSize, listing).limited(to: present)
            let next = try rule(size: header.logSize + 1, listing).limited(to: present)
            if header.timeMs + Self.graceMs > tip.timeMs {
                listing.cosigners.formUnion(former.validators)
            }
            guard !former.validators.isEmpty, !next.implies(former) else { continue }
            listing.handovers.append(Handover(size: header.logSize + 1, former: former))
        }
        listed.withLock { [listing] in $0 = listing }
        return listing
    }

    private func seal(ofBlock height: UInt64) throws -> UInt64 { try header(height).logSize }

    private func header(_ height: UInt64) throws -> Header {
        if let known = headers.withLock({ $0[height] }) { return known }
        let header = try reader.requireHeader(height)
        headers.withLock { $0[height] = header }
        return header
    }
}
