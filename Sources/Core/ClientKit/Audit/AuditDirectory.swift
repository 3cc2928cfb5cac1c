import Contracts
import LedgerCore

/// Each node's member and each member's checkpoint key, derived from the genesis and the log.
/// Inclusion in the log shows that a command was accepted. Contracts are not run, so a proposed
/// admission is inferred from approvals or from the new member's later signatures.
struct AuditDirectory {
    private let origin: String
    private var members: [Identifier: Identifier] = [:]
    private(set) var names: [Identifier: String] = [:]
    private var checkpointKeys: [Identifier: [UInt8]] = [:]
    /// Removed members.
    private var struck: Set<Identifier> = []
    /// The quorum that the members chose.
    private var quorum: WireFinalityQuorum
    /// Whether the ledger has validators. An activation counts from its vote on.
    private var hasValidators: Bool
    /// `nil` while all members are validators.
    private var seated: FinalityRule?
    /// Proposals that change who must sign, by the proposed intent's id.
    private var motions: [Digest: Motion] = [:]
    /// Keys of members whose admission was proposed, until they sign.
    private var proposedKeys: [Identifier: [UInt8]] = [:]

    private enum Change {
        case admit(Identifier)
        case strike(Identifier)
        case quorum(WireFinalityQuorum, isCertain: Bool)
        /// A command that may change the validators.
        case validators(WireMembersCommand)
    }

    private struct Motion {
        let change: Change
        /// Members whose nodes submitted an approval. A node submits only for its own people.
        var approving: Set<Identifier> = []
    }

    init(_ genesis: Genesis, channel: String) throws(AuditRefusal) {
        origin = Checkpoint.origin(network: genesis.digest, channel: channel)
        quorum = genesis.body.parameters.quorum
        hasValidators = Self.hasValidators(genesis.body.contracts)
        let described = genesis.body.channels.first { $0.name == channel }
        guard let described else {
            throw AuditRefusal(.otherLog, "the genesis defines no channel \(channel)")
        }
        let founders = Set(described.members)
        for member in genesis.body.members where founders.contains(member.id) { add(member) }
        for node in genesis.body.nodes { add(node) }
    }

    func member(of node: Identifier) -> Identifier? { members[node] }

    /// The members' cosignature keys.
    var keys: [NoteKey] {
        checkpointKeys.filter { !struck.contains($0.key) }.sorted { $0.key < $1.key }.map {
            member, key in
            NoteKey(name: "\(origin)/\(member)", algorithm: .cosignature, publicKey: key)
        }
    }

    /// The keys whose cosignatures count, and how many of them make a checkpoint final.
    var validators: (keys: [NoteKey], quorum: WireFinalityQuorum) {
        guard let seated else { return (keys, quorum) }
        let names = seated.validators.map { "\(origin)/\($0)" }
        return (keys.filter { names.contains($0.name) }, seated.quorum)
    }

    private static func hasValidators(_ versions: [WireContractVersion]) -> Bool {
        versions.contains {
            $0.contract == Contracts.Name.members.rawValue
                && $0.version >= Validators.membersVersion
        }
    }

    /// Updates the validators as the ledger does, after a change of members or after a command.
    private mutating func seat(after command: WireMembersCommand? = nil) {
        var named = seated?.validators
        switch command?.command {
        case .activate(let activate) where Self.hasValidators(activate.versions):
            hasValidators = true
        case .nameValidators(let name): named = name.members.compactMap { Identifier($0) }
        default: break
        }
        let members = checkpointKeys.keys.filter { !struck.contains($0) }
        guard hasValidators, named != nil || members.count >= Validators.seats.lowerBound else {
            return
        }
        seated = Validators.rule(seated: named, members: members, quorum: quorum)
    }

    /// Records the members that signed a checkpoint of this log.
    ///
    /// - Returns: a signer whose admission is unknown, if any.
    mutating func note(signersOf checkpoint: Checkpoint) -> Identifier? {
        var stranger: Identifier?
        for line in checkpoint.signatures where line.name.hasPrefix(origin + "/") {
            guard let member = Identifier(hex: String(line.name.dropFirst(origin.count + 1))),
                checkpointKeys[member] == nil
            else { continue }
            admit(member)
            if proposedKeys[member] == nil { stranger = stranger ?? member }
        }
        return stranger
    }

    /// Applies the membership transactions before the older state, verifying each one's inclusion.
    mutating func add(
        _ list: [WireAuditMembership], size: UInt64, root: Digest
    ) throws(AuditRefusal) {
        var read: [Digest: Submission] = [:]
        for wire in list {
            let path = wire.path.compactMap { Digest($0) }
            let found = try? SnapshotBlock.Membership(wire.membership) { read[$0] }
            guard let membership = found,
                path.count == wire.path.count,
                MerkleTree.root(
                    leaf: membership.transaction.digest, index: membership.leaf, size: size,
                    path: path) == root
            else {
                throw AuditRefusal(
                    .damaged, "a member admission reported by the node is not in the log")
            }
            read[membership.transaction.id] = membership.submission
            _ = take(membership.transaction, from: membership.submission.node)
        }
    }

    /// Applies an accepted transaction, and reports its changes to members and people.
    mutating func note(
        _ transaction: UnverifiedTransaction, from node: Identifier, height: UInt64,
        into report: inout AuditReport
    ) {
        for (kind, subject, name) in take(transaction, from: node) {
            report.events.append(
                AuditReport.Event(kind: kind, height: height, subject: subject, name: name))
        }
    }

    private mutating func take(
        _ transaction: UnverifiedTransaction, from node: Identifier
    ) -> [(kind: String, subject: String, name: String)] {
        let bytes = transaction.intent.command
        switch transaction.intent.contract {
        case Contracts.Name.members.rawValue:
            let command = WireMembersCommand(command: bytes)
            defer { seat(after: command) }
            switch command?.command {
            case .admit(let admit):
                add(admit.member)
                for node in admit.nodes { add(node) }
                let id = Hex.encode([UInt8](admit.member.id))
                return [("member-admitted", id, admit.member.name)]
            case .addNode(let added):
                add(added.node)
                return [("node-added", Hex.encode([UInt8](added.node.id)), name(added.node.member))]
            case .retireNode(let retired):
                let member = Identifier(retired.node).flatMap { members[$0] }
                return [keyEvent("node-retired", retired.node, member)]
            case .strike(let strike):
                if let member = Identifier(strike.member) { struck.insert(member) }
                return [("member-struck", Hex.encode([UInt8](strike.member)), name(strike.member))]
            case .replaceKey(let replaced):
                let member = Identifier(replaced.node).flatMap { members[$0] }
                if let member, case .checkpoint(let key) = replaced.key.key {
                    checkpointKeys[member] = [UInt8](key)
                }
                return [keyEvent("node-key-replaced", replaced.node, member)]
            case .endKey(let ended):
                let member = Identifier(ended.node).flatMap { members[$0] }
                return [keyEvent("node-key-ended", ended.node, member)]
            case .setQuorum(let set):
                quorum = set.quorum
                return [("quorum-changed", transaction.id.description, quorum.name)]
            default: return [("members-command", transaction.id.description, "")]
            }
        case Contracts.Name.people.rawValue:
            let command = WirePeopleCommand(command: bytes)
            switch command?.command {
            case .enrol(let enrol):
                return [
                    (
                        "person-enrolled", Hex.encode([UInt8](enrol.person.id)),
                        name(enrol.person.member)
                    )
                ]
            case .revokeKey(let revoked):
                return [("key-revoked", Hex.encode([UInt8](revoked.key)), "")]
            case .addKey(let added):
                let key = (try? PublicKey(added.key))?.id.description ?? ""
                return [("key-added", key, "")]
            case .grantRole(let change):
                return [("role-granted", Hex.encode([UInt8](change.person)), change.role)]
            case .revokeRole(let change):
                return [("role-revoked", Hex.encode([UInt8](change.person)), change.role)]
            default: return [("people-command", transaction.id.description, "")]
            }
        case Contracts.Name.approvals.rawValue: return vote(transaction, from: node)
        default: return []
        }
    }

    private func keyEvent(
        _ kind: String, _ node: some Sequence<UInt8>, _ member: Identifier?
    ) -> (kind: String, subject: String, name: String) {
        (kind, Hex.encode([UInt8](node)), member.flatMap { names[$0] } ?? "")
    }

    /// Records a proposal, an approval or a refusal.
    private mutating func vote(
        _ transaction: UnverifiedTransaction, from node: Identifier
    ) -> [(kind: String, subject: String, name: String)] {
        let command = WireApprovalsCommand(command: transaction.intent.command)
        switch command?.command {
        case .propose(let proposal):
            guard let intent = transaction.proposed else { return [] }
            let id = Intent.id(of: [UInt8](proposal.intent))
            propose(intent, id, hasPolicy: proposal.hasPolicy)
            return approve(id, from: node)
        case .approve(let approval):
            return Digest(approval.intent).map { approve($0, from: node) } ?? []
        case .refuse(let refusal):
            if let id = Digest(refusal.intent), let member = members[node] {
                motions[id]?.approving.remove(member)
            }
            return []
        case nil: return []
        }
    }

    /// - Parameter hasPolicy: whether it needs more than a majority. The outcome is then unknown
    ///   here, so a removed member still counts, a new one counts once it signs, and the lower
    ///   quorum applies.
    private mutating func propose(_ intent: Intent, _ proposal: Digest, hasPolicy: Bool) {
        guard intent.contract == Contracts.Name.members.rawValue,
            let command = WireMembersCommand(command: intent.command)
        else { return }
        switch command.command {
        case .admit(let admit):
            guard let id = Identifier(admit.member.id), checkpointKeys[id] == nil else { return }
            names[id] = admit.member.name
            proposedKeys[id] = [UInt8](admit.member.checkpointKey)
            for node in admit.nodes { add(node) }
            if !hasPolicy { motions[proposal] = Motion(change: .admit(id)) }
        case .strike(let strike):
            guard !hasPolicy, let member = Identifier(strike.member) else { return }
            motions[proposal] = Motion(change: .strike(member))
        case .setQuorum(let set):
            motions[proposal] = Motion(change: .quorum(set.quorum, isCertain: !hasPolicy))
        case .activate, .nameValidators: motions[proposal] = Motion(change: .validators(command))
        default: return
        }
    }

    /// Records an approval, and applies the proposal once a majority has approved.
    private mutating func approve(
        _ proposal: Digest, from node: Identifier
    ) -> [(kind: String, subject: String, name: String)] {
        guard let member = members[node] else { return [] }
        // The ledger accepts approvals only from members, so this one was admitted.
        admit(member)
        guard var motion = motions[proposal] else { return [] }
        motion.approving.insert(member)
        var voting = Set(checkpointKeys.keys)
        // Count proposed members too: that can only raise the approvals needed.
        if case .strike = motion.change { voting.formUnion(proposedKeys.keys) }
        voting.subtract(struck)
        guard motion.approving.intersection(voting).count * 2 > voting.count else {
            motions[proposal] = motion
            return []
        }
        motions[proposal] = nil
        defer { seat() }
        switch motion.change {
        case .validators(let command):
            seat(after: command)
            return []
        case .admit(let member):
            admit(member)
            return []
        case .strike(let member):
            struck.insert(member)
            return [("member-struck", member.description, names[member] ?? "")]
        case .quorum(let chosen, isCertain: false):
            if chosen == .majority { quorum = chosen }
            return [("quorum-undetermined", proposal.description, "\(quorum.name) is assumed")]
        case .quorum(let chosen, isCertain: true):
            quorum = chosen
            return [("quorum-changed", proposal.description, chosen.name)]
        }
    }

    /// A member whose admission was proposed counts from now on.
    private mutating func admit(_ member: Identifier) {
        guard checkpointKeys[member] == nil else { return }
        checkpointKeys[member] = proposedKeys[member]
        seat()
    }

    private func name(_ member: some Sequence<UInt8>) -> String {
        Identifier(member).flatMap { names[$0] } ?? ""
    }

    private mutating func add(_ member: WireMemberDescription) {
        guard let id = Identifier(member.id) else { return }
        names[id] = member.name
        checkpointKeys[id] = [UInt8](member.checkpointKey)
    }

    private mutating func add(_ node: WireNodeDescription) {
        guard let id = Identifier(node.id), let member = Identifier(node.member) else { return }
        members[id] = member
    }
}
