package import LedgerCore

/// Rotation of node and member keys, from `members` 3 (docs/design/ledger.md).
///
/// A replaced key stays valid until it is ended, so that requests in flight do not fail. Signing
/// and checkpoint keys are kept forever, to verify what they signed.
enum KnownKeys {
    /// The most replaced keys still valid per node or member, since each may have to be tried.
    static let inForceMax = 8
    /// The most replaced keys per node or member: one a month for twenty years. ML-DSA-65 keys take
    /// 2 kB each, and the entry must fit `WireLimit.transactionBytes`.
    static let formerMax = 256

    static func replace(
        _ command: WireReplaceKey, at member: Identifier, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        var (id, node, house) = try found(command.node, at: member, state)
        var former = WireFormerKey()
        former.until = context.height
        switch command.key.key {
        case .stamp(let key):
            try Directory.addKey(key, node: id.bytes, state: &state)
            former.key.stamp = node.description_p.stampKey
            try keep(former, in: &node.former)
            node.description_p.stampKey = key
        case .transport(let key):
            guard key.scheme != .webauthn else { throw Refusal(.malformed) }
            _ = try Directory.publicKey(key)
            former.key.transport = node.description_p.transportKey
            try keep(former, in: &node.former)
            node.description_p.transportKey = key
        case .sealing(let key):
            // Senders encrypt to the newest key, so the old one is not kept on the ledger.
            guard key.count == Directory.sealingKeyBytes else { throw Refusal(.malformed) }
            former.key.sealing = node.description_p.sealingKey
            node.description_p.sealingKey = key
        case .checkpoint(let key):
            guard Directory.isCheckpointKey(key) else { throw Refusal(.malformed) }
            former.key.checkpoint = house.description_p.checkpointKey
            // No overlap is needed: a checkpoint's position in the log determines its key.
            former.ended = true
            try keep(former, in: &house.former)
            house.description_p.checkpointKey = key
        case .authority(let certificate):
            guard Directory.isAuthority(certificate) else { throw Refusal(.malformed) }
            former.key.authority = house.description_p.authority
            try keep(former, in: &house.former)
            house.description_p.authority = certificate
        case nil: throw Refusal(.malformed)
        }
        guard former.key != command.key else { throw Refusal(.alreadyExists) }
        if command.key.isOfMember {
            state.set(.member(member), house)
        } else {
            state.set(.node(id), node)
        }
    }

    /// Ends a key that was replaced.
    static func end(
        _ command: WireEndKey, at member: Identifier, _ state: inout StateOverlay
    ) throws {
        var (id, node, house) = try found(command.node, at: member, state)
        if command.key.isOfMember {
            try end(command.key, in: &house.former)
            state.set(.member(member), house)
            return
        }
        try end(command.key, in: &node.former)
        state.set(.node(id), node)
        if case .stamp(let key) = command.key.key {
            let key = StateKey.key(try PublicKey(key).id)
            guard var entry = try state.value(key, as: WireKeyState.self) else { return }
            entry.revoked = true
            state.set(key, entry)
        }
    }

    /// A node in service of a member, and the member.
    private static func found(
        _ node: some Sequence<UInt8>, at member: Identifier, _ state: StateOverlay
    ) throws -> (Identifier, WireNodeState, WireMemberState) {
        guard let id = Identifier(node) else { throw Refusal(.malformed) }
        guard let found = try state.value(.node(id), as: WireNodeState.self), !found.retired,
            let house = try state.value(.member(member), as: WireMemberState.self)
        else { throw Refusal(.unknownSubject) }
        guard Identifier(found.description_p.member) == member else {
            throw Refusal(.policyNotMet)
        }
        return (id, found, house)
    }

    private static func keep(_ key: WireFormerKey, in former: inout [WireFormerKey]) throws {
        guard former.count < formerMax, former.count(where: { !$0.ended }) < inForceMax else {
            throw Refusal(.malformed)
        }
        former.append(key)
    }

    private static func end(_ key: WireKnownKey, in former: inout [WireFormerKey]) throws {
        guard let index = former.firstIndex(where: { $0.key == key && !$0.ended }) else {
            throw Refusal(.unknownSubject)
        }
        if case .stamp = key.key {
            former[index].ended = true
        } else {
            former.remove(at: index)
        }
    }
}

extension WireKnownKey {
    /// Whether it is the member's, and not one node's.
    fileprivate var isOfMember: Bool {
        switch key {
        case .checkpoint, .authority: true
        case .stamp, .transport, .sealing, nil: false
        }
    }
}

extension WireFormerKey {
    fileprivate var stamp: WirePublicKey? {
        guard case .stamp(let key) = key.key else { return nil }
        return key
    }

    fileprivate var transport: WirePublicKey? {
        guard case .transport(let key) = key.key else { return nil }
        return key
    }

    fileprivate var checkpoint: [UInt8]? {
        guard case .checkpoint(let key) = key.key else { return nil }
        return [UInt8](key)
    }

    fileprivate var authority: [UInt8]? {
        guard case .authority(let certificate) = key.key else { return nil }
        return [UInt8](certificate)
    }
}

extension WireNodeState {
    /// The node's valid signing keys, newest first.
    package var stampKeys: [WirePublicKey] {
        [description_p.stampKey] + former.reversed().filter { !$0.ended }.compactMap(\.stamp)
    }

    /// All signing keys, including ended ones, for verifying old signatures.
    package var everyStampKey: [WirePublicKey] {
        [description_p.stampKey] + former.reversed().compactMap(\.stamp)
    }

    /// The key that signs the header at `height`, even after a later rotation.
    package func stampKey(ofBlock height: UInt64) -> WirePublicKey {
        former.lazy.filter { height <= $0.until }.compactMap(\.stamp).first
            ?? description_p.stampKey
    }

    /// The keys of the certificates that it may show, the newest first.
    package var transportKeys: [WirePublicKey] {
        [description_p.transportKey] + former.reversed().compactMap(\.transport)
    }
}

extension WireMemberState {
    /// The certificates of the member's authorities that count, DER, the newest first.
    package var authorities: [[UInt8]] {
        [[UInt8](description_p.authority)] + former.reversed().compactMap(\.authority)
    }

    /// The checkpoint keys before the present one, the oldest first, each with the height of the
    /// block that brought the next.
    package var formerCheckpointKeys: [(key: [UInt8], until: UInt64)] {
        former.compactMap { one in one.checkpoint.map { ($0, one.until) } }
    }
}
