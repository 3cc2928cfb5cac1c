package import ChainStore
package import Contracts
import KeyValue
package import LedgerCore
import NodeSupport

/// The applied state of a channel, as everything above the store reads it.
package struct LedgerState: Sendable {
    package let store: any LedgerStore
    /// The contracts that this program runs.
    package let registry: ContractRegistry
    private let keys: KeyCache
    let people = PeopleCache()
    package let provisional = ProvisionalShares()

    /// Reads who signed for this member's patients; `nil` without the member's keys.
    package let signerSeal: SignerSeal?

    package init(
        store: any LedgerStore, contracts: ContractRegistry, keys: KeyCache = KeyCache(),
        signerSeal: SignerSeal? = nil
    ) {
        self.signerSeal = signerSeal
        self.store = store
        registry = contracts
        self.keys = keys
    }

    /// The applied entries, as contracts read them.
    package var overlay: StateOverlay {
        StateOverlay(
            contracts: registry, base: { try store.value(for: $0) }, members: { try members() }
        ).decoding(with: DecodedEntries.shared)
    }

    /// All members.
    package func members() throws -> [Identifier] {
        var members = [Identifier]()
        try entries(prefix: StateKey.memberPrefix) { key, _ in
            if let member = StateKey.memberID(inKey: key) { members.append(member) }
        }
        return members
    }

    /// Which versions of which contracts the ledger runs, which are paused, and what waits.
    package func contracts() throws -> WireContractsState {
        try ContractVersions.table(overlay)
    }

    /// Whether the ledger takes commitments to resources by their elements.
    package func takesElements() throws -> Bool {
        try ContractVersions.isActive(
            Contracts.Name.records.rawValue, RecordsCommand.elementsVersion, overlay)
    }

    /// A person's member, roles and live keys.
    package func person(_ id: Identifier) throws -> WirePersonState? {
        // First, because each is removed once the ledger has it.
        let revocations = localRevocations.values.filter { $0.person == id }
        return try value(.person(id), as: WirePersonState.self).map { entry in
            revocations.reduce(entry) { $1.applied(to: $0) }
        }
    }

    /// A person's built-in roles, including those implied by custom roles.
    package func roles(of person: WirePersonState) throws -> Set<Role> {
        Set(try parameters().withPermissions(person.roles).compactMap(Role.init(rawValue:)))
    }

    /// Who vouches for attributes of people.
    package func authorities() throws -> WireAttributeAuthorities {
        try value(.authorities, as: WireAttributeAuthorities.self)
            ?? WireAttributeAuthorities()
    }

    /// A key with its holder, also a revoked one.
    package func keyState(_ id: Digest) throws -> WireKeyState? {
        let revocations = localRevocations.values
        guard var key = try value(.key(id), as: WireKeyState.self) else { return nil }
        for revocation in revocations where revocation.person == Identifier(key.person) {
            if [.key(id), .everything].contains(revocation.target) { key.revoked = true }
        }
        return key
    }

    /// A node with its keys; it counts as retired if its member was removed.
    package func node(_ id: Identifier) throws -> WireNodeState? {
        guard var node = try value(.node(id), as: WireNodeState.self) else { return nil }
        if let member = Identifier(node.description_p.member),
            try self.member(member)?.isStruck == true
        {
            node.retired = true
        }
        return node
    }

    /// A member with its checkpoint key.
    package func member(_ id: Identifier) throws -> WireMemberState? {
        try value(.member(id), as: WireMemberState.self)
    }

    /// A record's custodian and newest version, which may be pending.
    package func record(_ id: Identifier) throws -> WireRecordState? {
        try pendingOrApplied(.record(id)).map { try Wire.entry(WireRecordState.self, from: $0) }
    }

    /// The state of a proposed intent, by the intent's id; `nil` if it was never proposed, or so
    /// long ago that it cannot be proposed again.
    package func proposal(_ intent: Digest) throws -> WireProposalState? {
        try value(.proposal(intent), as: WireProposalState.self)
    }

    /// Whether a pending proposal can still be carried out by signatures made from `nowMs` on.
    package func isOpen(_ proposal: WireProposalState, atMs nowMs: UInt64) throws -> Bool {
        try Proposals.isOpen(proposal, atMs: nowMs, overlay)
    }

    /// Whether a proposal still takes somebody's approval.
    package func awaits(
        _ person: Identifier, _ proposal: WireProposalState, atMs nowMs: UInt64
    ) throws -> Bool { try Proposals.awaits(person, proposal, atMs: nowMs, overlay) }

    /// All proposals that the ledger keeps, by id: at most some hundred for each member.
    package func proposals() throws -> [(Digest, WireProposalState)] {
        try all(StateKey.proposalPrefix, proposal)
    }

    /// An erasure, by the id of the transaction that asked for it.
    package func erasure(_ id: Digest) throws -> WireErasureState? {
        guard var entry = try value(.erasure(id), as: WireErasureState.self) else { return nil }
        entry.asker = unsealed(entry.asker, of: entry.member)
        return entry
    }

    /// All erasures, by id.
    func erasures() throws -> [(Digest, WireErasureState)] {
        try all(StateKey.erasurePrefix) { try erasure($0) }
    }

    /// The erasures that await a decision or are being carried out.
    package func openErasures() throws -> [(Digest, WireErasureState)] {
        try erasures().filter { [.asked, .appealed, .approved].contains($0.1.standing) }
    }

    /// All legal holds, lifted ones too, by id.
    package func holds() throws -> [(Digest, WireHoldState)] {
        try all(StateKey.holdPrefix) { try value(.hold($0), as: WireHoldState.self) }
    }

    /// How long a member keeps its records.
    package func retention(of member: Identifier) throws -> WireRetentionState {
        try value(.retention(of: member), as: WireRetentionState.self)
            ?? WireRetentionState()
    }

    /// What stands in the way of a record's erasure.
    package func recordGuard(_ record: Identifier) throws -> WireRecordGuardState {
        try value(.recordGuard(record), as: WireRecordGuardState.self)
            ?? WireRecordGuardState()
    }

    /// The erasure that ended a record; `nil` where none did.
    package func erasure(of record: Identifier) throws -> Digest? {
        try self.record(record).flatMap { Digest($0.erasure) }
    }

    /// A reservation that is held at `nowMs`, perhaps by a pending write.
    package func claim(
        _ id: Digest, of member: Identifier, nowMs: UInt64
    ) throws -> WireClaimState? {
        guard let bytes = try pendingOrApplied(.claim(id, of: member)) else { return nil }
        let claim = try Wire.entry(WireClaimState.self, from: bytes)
        return claim.expiresMs == 0 || claim.expiresMs > nowMs ? claim : nil
    }

    /// What the network agreed on at genesis.
    package func parameters() throws -> WireParameters {
        try value(.parameters, as: WireParameters.self) ?? WireParameters()
    }

    /// The parsed key with that id.
    package func key(_ id: Digest) throws -> (PublicKey, ParsedKey)? {
        try keys.key(id) { id in
            guard let entry = try keyState(id) else { return nil }
            return try PublicKey(entry.key)
        }
    }

    /// Keys of a node, parsed, in their order.
    package func keys(_ keys: [WirePublicKey]) throws -> [ParsedKey] {
        try keys.compactMap { try key(PublicKey($0).id)?.1 }
    }

    /// Entries of one kind, by key prefix, in order.
    package func entries(
        prefix: [UInt8], _ body: (_ key: [UInt8], _ value: [UInt8]) throws -> Void
    ) throws {
        try store.forEach(.state, from: prefix) { key, value in
            guard key.starts(with: prefix) else { return .stop }
            try body(key, value)
            return .continue
        }
    }

    /// The ids in the keys that consist of a prefix of one byte and an id.
    func ids(prefix: String) throws -> [Identifier] {
        var ids = [Identifier]()
        try entries(prefix: Array(prefix.utf8)) { key, _ in
            if let id = Identifier(key.dropFirst()) { ids.append(id) }
        }
        return ids
    }

    /// The entries whose keys consist of a prefix of one byte and a digest, as `read` gives them.
    func all<Entry>(
        _ prefix: [UInt8], _ read: (Digest) throws -> Entry?
    ) throws -> [(Digest, Entry)] {
        var found = [(Digest, Entry)]()
        try entries(prefix: prefix) { key, _ in
            if let id = Digest(key.dropFirst()), let one = try read(id) { found.append((id, one)) }
        }
        return found
    }

    /// The log as it was with `size` leaves; `nil` if its tiles are missing.
    package func log(size: UInt64) throws -> LogTree? {
        try LogTree(size: size, tile: { try Tiles.read($0, $1, from: store) })
    }

    /// Runs batches of this channel.
    package func execution(
        network: Digest, channel: String, ordering: Header.Ordering = .local,
        sealed: ((BegunSeal) throws -> SealedState)? = nil
    ) -> Execution {
        var execution = Execution(
            contracts: registry, network: network, channel: channel, ordering: ordering,
            entry: { try store.value(for: $0) }, page: { try store.stateNode($0) },
            isAccepted: isAccepted, members: { try members() },
            lookUp: { entries, ids in
                var found = try store.lookUp(entries: entries, transactions: ids)
                for place in ids.indices where found.isAccepted[place] {
                    found.isAccepted[place] = try isAccepted(ids[place])
                }
                return found
            }, sealed: sealed)
        execution.decoder = DecodedEntries.shared
        return execution
    }

    /// Whether a transaction was accepted in a block stored here. For ids from before the snapshot
    /// there is only its maker's word, and their validity windows have ended. They count only
    /// before the strict rules are active, when every node checks for duplicates first.
    private func isAccepted(_ id: Digest) throws -> Bool {
        guard let place = try store.transaction(id) else { return false }
        return try store.block(place.height)?.isHere == true || !ContractVersions.isStrict(overlay)
    }
}

extension LedgerTip {
    /// The tip as stored in the head; the log's edge and the entries not yet under a state root are
    /// read back from tiles and rows.
    package var headBytes: [UInt8] {
        func big(_ value: UInt64) -> [UInt8] {
            withUnsafeBytes(of: value.bigEndian) { [UInt8]($0) }
        }
        return big(height) + big(timeMs) + big(log.size) + hash.bytes + big(begun?.height ?? 0)
    }

    /// The tip that a store's head, tiles and rows describe; `nil` for an empty store.
    package init?(readFrom store: any LedgerStore) throws {
        guard let head = try store.head()?.bytes else { return nil }
        let damaged = NodeError(
            .damaged, "the head of the applied state is damaged",
            hint: "move the state directory away; it is rebuilt from the chain at the next start")
        // Heads from before deferred state roots lack the last eight bytes.
        let end = 24 + Digest.size
        guard head.count == end || head.count == end + 8, let hash = Digest(head[24..<end])
        else { throw damaged }
        func big(_ start: Int) -> UInt64 {
            head[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) }
        }
        guard
            let log = try LogTree(
                size: big(16), tile: { try Tiles.read($0, $1, from: store) })
        else { throw damaged }
        self.init(height: big(0), hash: hash, timeMs: big(8), log: log)
        try store.forEach(.node, from: [UnsealedRow.prefix]) { name, bytes in
            try UnsealedRow.read(name: name, bytes: bytes, into: &self)
            return .continue
        }
        if head.count > end, big(end) > 0 { begunSeal(at: big(end)) }
    }
}

/// Tiles as the store keeps them: hashes one after the other.
package enum Tiles {
    /// The hashes of a tile; `nil` where there is none, or it is malformed.
    package static func read(
        _ level: UInt8, _ index: UInt64, from store: any LedgerStore
    ) throws -> [Digest]? {
        guard let bytes = try store.tile(level: level, index: index) else { return nil }
        guard bytes.count % Digest.size == 0 else { return nil }
        return stride(from: 0, to: bytes.count, by: Digest.size).compactMap {
            Digest(bytes[$0..<$0 + Digest.size])
        }
    }

    /// The stored form of a tile.
    package static func bytes(_ tile: LogTree.Tile) -> [UInt8] {
        // A digest is its 32 bytes in memory.
        tile.hashes.withUnsafeBytes { [UInt8]($0) }
    }
}

extension ExecutedBlock {
    /// Everything that the store writes for this block, in one batch.
    package func commit(at position: ChainPosition) -> LedgerCommit {
        var commit = LedgerCommit(
            height: tip.height, head: tip.headBytes,
            block: BlockPlace(
                position: position, firstLeaf: firstLeaf,
                transactions: TransactionStarts(
                    block, sizes: outcomes.map(\.transaction.bytes.count))))
        commit.hash = tip.hash
        var leaf = firstLeaf
        for (index, outcome) in outcomes.enumerated() where outcome.refusal == nil {
            let place = TransactionPlace(height: tip.height, index: UInt32(index), leaf: leaf)
            commit.transactions.append((outcome.transaction.id, place))
            if Contracts.isMembership(outcome.transaction) {
                commit.membership.append((outcome.transaction.id, place))
            }
            leaf += 1
        }
        // In order, as the state's entries are: a store inserts neighbours faster.
        commit.transactions.sort { $0.id < $1.id }
        commit.stateWrites = writes.map { ($0.key, $0.value) }
        commit.former = former.map {
            (LedgerEntry.formerKey($0.path, replacedAt: tip.height), $0.value)
        }
        commit.nodes = pages.map { ($0.name, $0.bytes) }
        commit.tiles = tiles.map { ($0.level, $0.index, Tiles.bytes($0)) }
        return commit
    }
}
