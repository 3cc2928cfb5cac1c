package import LedgerCore

/// Replaces an ordering node that has vanished, from `members` 7 (docs/design/ordering.md).
///
/// The ledger cannot be written meanwhile, so the signatures are collected outside it. The
/// successor then orders the decision itself, directly after the block that it names.
package enum OrdererReplacement {
    /// A host name of 253 bytes with scheme, port and a path.
    private static let urlBytesMax = 512

    /// The newest replacement; `nil` if there has been none.
    package static func newest(_ state: StateOverlay) throws -> WireOrdererState? {
        try state.value(.orderer, as: WireOrdererState.self)
    }

    /// The command of an intent that replaces the orderer; `nil` for any other.
    package static func command(_ intent: Intent) -> WireReplaceOrderer? {
        guard intent.contract == Contracts.Name.members.rawValue,
            intent.contractVersion >= Validators.membersVersion,
            case .replaceOrderer(let command) = WireMembersCommand(command: intent.command)?.command
        else { return nil }
        return command
    }

    /// Whether a member's node orders, unless etcd does.
    static func orders(_ member: WireMemberState, _ state: StateOverlay) throws -> Bool {
        guard let node = try newest(state).flatMap({ Identifier($0.node) }) else {
            return member.since == 0
        }
        return try state.value(.node(node), as: WireNodeState.self)?.description_p.member
            == member.description_p.id
    }

    /// A majority of the members, with a validator of every quorum among them. That validator holds
    /// the last final checkpoint, so its node takes no approval of an earlier block.
    ///
    /// Throws if the command is invalid, which is checked before any signatures.
    static func policy(
        _ command: WireReplaceOrderer, _ state: StateOverlay
    ) throws -> SignaturePolicy {
        let url = command.url.utf8
        guard Identifier(command.node) != nil, Digest(command.block) != nil, command.height < .max,
            url.starts(with: "https://".utf8), url.count <= urlBytesMax,
            url.allSatisfy({ (0x21...0x7e).contains($0) }),
            command.endpoints.isEmpty || Consensus.areEndpoints(command.endpoints)
        else { throw Refusal(.malformed) }
        guard try Consensus.etcd(state) == nil else { throw Refusal(.alreadyExists) }
        let rule = try Validators.rule(state)
        let validators = rule.validators.map { SignaturePolicy.role(.administrator, at: $0) }
        return .and([try VoterSet.majority(state), .outOf(rule.blocking, validators)])
    }

    static func apply(
        _ command: WireReplaceOrderer, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard Identifier(command.node) == authority.node else { throw Refusal(.unknownNode) }
        // A proof does not show the height of a transaction's block.
        guard state.memo.isMembershipOnly || command.height + 1 == context.height else {
            throw Refusal(.heightPassed)
        }
        var entry = WireOrdererState()
        entry.node = command.node
        entry.since = command.height + 1
        entry.url = command.url
        state.set(.orderer, entry)
        if !command.endpoints.isEmpty {
            try Consensus.useEtcd(command.endpoints, context.height + 1, &state)
        }
    }
}
