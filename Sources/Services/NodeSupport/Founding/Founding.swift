import CivilTime
package import Contracts
import Crypto
import FoundationEssentials
package import Identity
package import LedgerCore

/// The settings with which the first start founds a network.
package struct FoundingPlan: Sendable {
    package var network: String
    package var member: String
    package var passphrase: String?
    package var sample: Bool
    /// The founder's kind; `nil` for none, as before `members` 7.
    package var kind: MemberKind?
    /// The member's jurisdiction: ISO 3166-1 alpha-2, or empty.
    package var jurisdiction = ""
    /// How long a node serves shared copies without hearing from a majority; `nil` for an hour.
    package var silenceMaxMs: UInt64?
    /// The basis on which staff may share records with other members.
    package var sharing = PolicyEnvironment.Model.optOut
    /// Roles that the network defines, each with the built-in one whose permissions it has.
    package var roles: [String: Role] = [:]
    /// The endpoints of the etcd cluster that orders; none if this node does.
    package var etcd: [String] = []
    /// How many members make a checkpoint final.
    package var quorum = WireFinalityQuorum.majority
    /// Contracts that start below their newest version, for tests of upgrades.
    package var earlierVersions: [Contracts.Name: UInt32] = [:]

    package init(
        network: String = "Cairn", member: String = "Founding member", passphrase: String? = nil,
        sample: Bool = false
    ) {
        self.network = network
        self.member = member
        self.passphrase = passphrase
        self.sample = sample
    }
}

/// The first start: a network of one member, one node and one administrator.
package enum Founding {
    /// Longest validity window of an intent: ten minutes.
    static let windowMaxMs: UInt64 = 600_000
    /// How far a block's time may be off before a node does not cosign it.
    static let driftMaxMs = Duration.minutes(1).ms

    /// Founds a network in `directory`. The genesis file is written last: while it is missing,
    /// nothing was founded, and the next start begins anew.
    package static func found(
        _ plan: FoundingPlan, contracts: ContractRegistry, in directory: DataDirectory,
        nowMs: UInt64
    ) throws -> NodeIdentity {
        try directory.create()
        let founder = try NewMember(
            name: plan.member, jurisdiction: plan.jurisdiction, nowMs: nowMs)
        let admit = plan.kind.map(founder.admit.with) ?? founder.admit
        var random = SystemRandomNumberGenerator()
        var body = WireGenesisBody()
        body.version = Genesis.version
        body.name = plan.network
        body.createdMs = nowMs
        body.salt = (Identifier(using: &random).bytes + Identifier(using: &random).bytes).field
        body.parameters = parameters(plan)
        body.channels = [channel(admit.member, etcd: plan.etcd)]
        body.members = [admit.member]
        body.nodes = admit.nodes
        body.people = admit.people
        body.contracts = contracts.versions.map { newest in
            var row = newest
            row.version = plan.earlierVersions[.init(rawValue: row.contract)] ?? row.version
            return row
        }
        let genesis = try Genesis(
            body: body, founders: [.ed25519(founder.keys.stamp), founder.walletKey.signingKey])
        try founder.write(to: directory, network: genesis.digest, passphrase: plan.passphrase)
        try FileSystem.write(genesis.bytes, to: directory.genesis, mode: 0o644)
        return try NodeIdentity.open(directory)
    }

    private static func parameters(_ plan: FoundingPlan) -> WireParameters {
        var parameters = WireParameters()
        parameters.windowMaxMs = windowMaxMs
        parameters.driftMaxMs = driftMaxMs
        parameters.sharing = plan.sharing.rawValue
        parameters.sample = plan.sample
        parameters.roles = (Role.allCases.map(\.rawValue) + plan.roles.keys).sorted()
        parameters.ownRoles = plan.roles.sorted { $0.key < $1.key }.map { name, like in
            var role = WireOwnRole()
            role.name = name
            role.like = like.rawValue
            return role
        }
        parameters.silenceMaxMs = plan.silenceMaxMs ?? 0
        parameters.quorum = plan.quorum
        return parameters
    }

    private static func channel(_ member: WireMemberDescription, etcd: [String])
        -> WireChannelDescription
    {
        var channel = WireChannelDescription()
        channel.name = "main"
        channel.ordering = etcd.isEmpty ? .local : .etcd
        channel.endpoints = etcd
        channel.members = [member.id]
        return channel
    }

    package static func describe(
        _ id: Identifier, of member: Identifier, _ keys: NodeKeys
    ) throws -> WireNodeDescription {
        var node = WireNodeDescription()
        node.id = id.bytes.field
        node.member = member.bytes.field
        node.stampKey = try SigningKey.ed25519(keys.stamp).publicKey().wire
        node.transportKey = try SigningKey.p256(keys.transport).publicKey().wire
        node.sealingKey = [UInt8](keys.sealing.publicKey.rawRepresentation).field
        return node
    }
}
