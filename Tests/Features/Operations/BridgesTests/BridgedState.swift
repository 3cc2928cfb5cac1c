@testable import BridgesContract
import ChannelsContract
@testable import Contracts
import CrossBorderContract
import Crypto
@testable import LedgerCore
import struct LedgerCore.Digest

/// A contract that logs what it is handed, and refuses the payload `[0]` after logging it.
enum Echo: BridgePort {
    static let name = Contracts.Name(rawValue: "echo")
    static let log = StateKey(contract: name, [])

    static func apply(
        _: UnverifiedTransaction, _: Authority, _: BlockContext, state: inout StateOverlay
    ) throws { throw Refusal(.malformed) }

    static func receive(_ message: BridgeMessage, _: BlockContext, state: inout StateOverlay) throws
        -> [UInt8]
    {
        try note("\(message.payload)", &state)
        guard message.payload != [0] else { throw Refusal(.unknownSubject) }
        return message.payload
    }

    static func end(
        _: BridgeMessage, _ outcome: BridgeOutcome, _: BlockContext, state: inout StateOverlay
    ) throws { try note("\(outcome)", &state) }

    private static func note(_ line: String, _ state: inout StateOverlay) throws {
        state.set(log, encoded: try (state.value(log) ?? []) + Array(line.utf8) + [0x0a])
    }
}

/// A network's state and log, with its members' keys, which sign whatever a test likes.
/// A copy is a fork.
struct BridgedState {
    let id: Digest
    var state = StateOverlay(
        contracts: ContractRegistry([Echo.self, CrossBorderContract.self]), base: { _ in nil },
        members: { [] })
    var timeMs: UInt64 = 1_000
    private var leaves = [Digest.zero]
    private var members = [UInt8]()
    private var keys = (0..<8).map { _ in SigningKey.ed25519(.init()) }

    init(_ name: String) throws {
        id = .sha256(Array(name.utf8))
        try setMembers([0, 1, 2])
        pauseEcho(false)
    }

    var context: BlockContext { .init(network: id, channel: "main", height: 1, timeMs: timeMs) }

    var log: [String] {
        get throws {
            try (state.value(Echo.log) ?? []).split(separator: 0x0a)
                .map { String(decoding: $0, as: UTF8.self) }
        }
    }

    private func member(_ number: UInt8) throws -> Identifier {
        try present(Identifier([UInt8](repeating: number, count: 16)))
    }

    private func noteKey(_ number: UInt8) throws -> NoteKey {
        try NoteKey(
            name: "cairn/\(id)/main/\(member(number))", algorithm: .cosignature,
            publicKey: keys[Int(number)].publicKey().bytes)
    }

    mutating func setMembers(_ numbers: [UInt8]) throws {
        members = numbers
        var roll = WireMembersRoll()
        for number in numbers {
            var entry = WireMemberState()
            entry.description_p.name = "Member \(number)"
            entry.description_p.checkpointKey = try noteKey(number).publicKey.field
            state.set(.member(try member(number)), entry)
            roll.members.append(try member(number).bytes.field)
        }
        state.set(.roll, roll)
        for bridge in try state.bridges() { try run(.publish(bridge.network)) }
    }

    /// Activates validators, and names these if there are any.
    mutating func seat(_ numbers: [UInt8] = []) throws {
        var table = try ContractVersions.table(state)
        var row = WireActiveContract()
        row.name = "members"
        row.newest = Validators.membersVersion
        table.contracts.append(row)
        state.set(.contracts, table)
        guard !numbers.isEmpty else { return }
        try Validators.record(named: numbers.map(member), at: 1, &state)
        try setMembers(members)
    }

    /// Replaces a member's key, and returns the command that tells another network.
    mutating func rotate(_ number: UInt8) throws -> WireBridgesCommand.OneOf_Command {
        let next = SigningKey.ed25519(.init())
        let change = try WireBridgeKeyChange(
            of: member(number), in: id, from: keys[Int(number)], to: next)
        try run(.announce(change))
        keys[Int(number)] = next
        try setMembers(members)
        return command(try state.keyChanges())
    }

    func resignation(of number: UInt8, signedBy signer: UInt8) throws
        -> WireBridgesCommand.OneOf_Command
    {
        var change = try WireBridgeKeyChange(
            of: member(number), in: id, from: keys[Int(signer)], to: nil)
        change.oldKey = try noteKey(number).publicKey.field
        return command([change])
    }

    private func command(_ changes: [WireBridgeKeyChange]) -> WireBridgesCommand.OneOf_Command {
        var list = WireBridgeKeyChanges()
        list.network = id.bytes.field
        list.changes = changes
        return .changeKeys(list)
    }

    mutating func pauseEcho(_ isPaused: Bool) {
        var table = WireContractsState()
        var row = WireActiveContract()
        row.name = "echo"
        row.oldest = 1
        row.newest = 1
        row.paused = isPaused
        table.contracts = [row]
        state.set(.contracts, table)
    }

    /// The command by which another network trusts this one.
    func trusted(as name: String, url: String = "https://cairn.example") throws -> [UInt8] {
        try present(
            BridgeCommand.add(name, urls: [url], keys: members.map(noteKey), quorum: .majority))
    }

    mutating func vote(_ command: [UInt8]) throws {
        try BridgeRules.decide(command, context, &state)
    }

    @discardableResult
    mutating func send(_ byte: UInt8, to network: Digest) throws -> Digest {
        try state.send(
            [byte], from: Echo.self, by: member(0), to: network, deadlineMs: timeMs + 1_000, context
        )
    }

    @discardableResult
    mutating func run(_ command: WireBridgesCommand.OneOf_Command) throws -> RefusalReason? {
        let bytes = BridgeCommand.bytes(command)
        let context = context
        do {
            try state.attempt { try BridgeRules.run(bytes, context, &$0) }
            return nil
        } catch let refusal as Refusal {
            return refusal.reason
        }
    }

    @discardableResult
    mutating func take(_ proof: WireBridgeProof) throws -> RefusalReason? {
        try run(.relay(Wire.encode(proof).field))
    }

    mutating func proof(_ shown: [StateKey] = [], for other: Self, signers: [UInt8]? = nil) throws
        -> WireBridgeProof
    {
        try proof(shown, for: other.id, since: other.state.bridge(id)?.size ?? 0, signers: signers)
    }

    /// Seals a block, and proves those of the entries that exist.
    mutating func proof(
        _ shown: [StateKey], for other: Digest, since: UInt64, signers: [UInt8]? = nil
    ) throws -> WireBridgeProof {
        let all = state.writes.filter { $0.value != nil }
            .map { StateTree.Change(key: $0.key, value: $0.value) }
        var siblings = [[UInt8]: [Digest]]()
        var proof = WireBridgeProof()
        proof.network = id.bytes.field
        proof.head = try seal(Self.root(all, 0, &siblings), signers ?? members)
        for key in [.bridgeEnd(for: other)] + shown {
            guard let value = try state.value(key), let path = siblings[key.bytes] else { continue }
            let found = StateProof(place: .present(value: value), siblings: path)
            proof.entries.append(WireProvenState(key: key.bytes, proof: found))
        }
        let hashes = leaves.map(TreeHash.leaf)
        let tiles = TileReader(size: UInt64(leaves.count)) { _, _ in hashes }
        proof.since.size = since
        proof.since.path = try (tiles.consistency(from: since) ?? []).map { $0.bytes.field }
        proof.sinceRoot = MerkleTree(leaves: Array(leaves.prefix(Int(since)))).root.bytes.field
        return proof
    }

    private mutating func seal(_ root: Digest, _ signers: [UInt8]) throws -> WireFinalHeader {
        let size = UInt64(leaves.count)
        let header = Header(
            network: id, channel: "main", height: size, timeMs: timeMs, previous: .zero,
            acceptedRoot: .zero, acceptedCount: 0, refusedRoot: .zero, refusedCount: 0,
            logSize: size, logRoot: .zero, stateWrites: .zero, stateRoot: root, ordering: .local,
            batch: .zero)
        leaves.append(BlockHash.of(header: header.bytes))
        let tree = MerkleTree(leaves: leaves)
        var checkpoint = Checkpoint(origin: "cairn/\(id)/main", size: size + 1, root: tree.root)
        checkpoint.signatures = try signers.map {
            try noteKey($0).sign(checkpoint, timeSeconds: 1, with: keys[Int($0)])
        }
        var head = WireFinalHeader()
        head.checkpoint = Array(checkpoint.note.utf8).field
        head.seal.header = header.bytes.field
        head.seal.leaf = size
        head.seal.path = tree.path(to: Int(size)).map { $0.bytes.field }
        return head
    }

    private static func root(
        _ entries: [StateTree.Change], _ depth: Int, _ siblings: inout [[UInt8]: [Digest]]
    ) -> Digest {
        guard entries.count > 1 else { return entries.first?.leaf ?? .zero }
        let mask = UInt8(0x80) >> (depth % 8)
        let sides = [0, mask].map { bit in entries.filter { $0.path.bytes[depth / 8] & mask == bit }
        }
        let roots = sides.map { root($0, depth + 1, &siblings) }
        for (side, sibling) in zip(sides, roots.reversed()) {
            for entry in side { siblings[entry.key, default: []].append(sibling) }
        }
        return Domain.stateNode.digest(roots[0], roots[1])
    }

    private func present<Value>(_ value: Value?) throws -> Value {
        guard let value else { throw Refusal(.malformed) }
        return value
    }
}
