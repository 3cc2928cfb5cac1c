package import Contracts
package import Identity
package import LedgerCore

/// Encodes governance commands and votes on proposals.
package enum Act {
    /// Activates contract versions at a block height.
    package static func activate(
        _ versions: [(name: String, version: UInt32)], height: UInt64, release: String
    ) -> [UInt8] {
        var command = WireMembersCommand()
        command.activate.versions = versions.sorted { $0.name < $1.name }.map {
            var version = WireContractVersion()
            version.contract = $0.name
            version.version = $0.version
            return version
        }
        command.activate.height = height
        command.activate.release = release
        return Wire.encode(command)
    }

    /// Cancels the activation pending for a height.
    package static func cancel(height: UInt64) -> [UInt8] {
        var command = WireMembersCommand()
        command.cancelActivation.height = height
        return Wire.encode(command)
    }

    /// Stops a contract from the next transaction on.
    package static func pause(_ contract: String) -> [UInt8] {
        var command = WireMembersCommand()
        command.pause.contract = contract
        return Wire.encode(command)
    }

    /// Resumes a paused contract.
    package static func resume(_ contract: String) -> [UInt8] {
        var command = WireMembersCommand()
        command.resume.contract = contract
        return Wire.encode(command)
    }

    /// Removes a member. Requires `members` version 3.
    package static func strike(_ member: Identifier) -> [UInt8] {
        var command = WireMembersCommand()
        command.strike.member = member.bytes.field
        return Wire.encode(command)
    }

    /// Adds a role with a built-in role's permissions, or retires it. Requires `members` version 4.
    package static func role(_ name: String, like: Role?) -> [UInt8] {
        var command = WireMembersCommand()
        command.role.name = name
        command.role.like = like?.rawValue ?? ""
        return Wire.encode(command)
    }

    /// Moves ordering to etcd, or sets new endpoints. Requires `members` version 5.
    package static func useEtcd(_ endpoints: [String]) -> [UInt8] {
        var command = WireMembersCommand()
        command.useEtcd.endpoints = endpoints
        return Wire.encode(command)
    }

    /// Sets the finality quorum. Requires `members` version 5.
    package static func setQuorum(_ quorum: WireFinalityQuorum) -> [UInt8] {
        var command = WireMembersCommand()
        command.setQuorum.quorum = quorum
        return Wire.encode(command)
    }

    /// Names the validators. Requires `members` version 7.
    package static func nameValidators(_ members: [Identifier]) -> [UInt8] {
        var command = WireMembersCommand()
        command.nameValidators.members = members.sorted().map(\.bytes.field)
        return Wire.encode(command)
    }

    /// Makes a node the orderer after a block. Requires `members` version 7.
    ///
    /// - Parameter endpoints: of etcd, if that is to order once the node has ordered this command.
    package static func replaceOrderer(
        with node: Identifier, at url: String, after height: UInt64, block: Digest,
        endpoints: [String] = []
    ) -> [UInt8] {
        var command = WireMembersCommand()
        command.replaceOrderer.node = node.bytes.field
        command.replaceOrderer.url = url
        command.replaceOrderer.height = height
        command.replaceOrderer.block = block.bytes.field
        command.replaceOrderer.endpoints = endpoints
        return Wire.encode(command)
    }

    /// Proposes an intent, by its exact bytes.
    ///
    /// - Parameter policy: what is needed beside the command's own policy.
    package static func propose(
        _ intent: [UInt8], needing policy: SignaturePolicy? = nil
    ) -> [UInt8] {
        var command = WireApprovalsCommand()
        command.propose.intent = intent.field
        if let policy { command.propose.policy = policy.wire }
        return Wire.encode(command)
    }

    /// Approves a proposal, given the id of its intent.
    package static func approve(_ proposal: Digest) -> [UInt8] {
        var command = WireApprovalsCommand()
        command.approve.intent = proposal.bytes.field
        return Wire.encode(command)
    }

    /// Refuses a proposal, or withdraws one's own; the reason is a code.
    package static func refuse(_ proposal: Digest, reason: String) -> [UInt8] {
        var command = WireApprovalsCommand()
        command.refuse.intent = proposal.bytes.field
        command.refuse.reason = reason
        return Wire.encode(command)
    }
}

/// An intent with the signatures collected so far, passed between signers as a file. The format is
/// `SubmitItem` of proto/cairn/v1/api.proto.
package struct CollectedAct: Sendable {
    package let intentBytes: [UInt8]
    package let intent: Intent
    /// Signatures in signing order; the author's is not always the first.
    package private(set) var stamps: [EStamp]

    /// Largest file in bytes.
    package static let bytesMax = WireLimit.transactionBytes
    /// How long the file stays valid. With ``StampBuilder``'s allowance for clock skew, this is the
    /// default maximum validity window of ten minutes.
    package static let lastsMs: UInt64 = 540_000

    /// The transaction's id.
    package var id: Digest { Intent.id(of: intentBytes) }

    /// Wraps an intent that has no signatures yet.
    package init(_ intent: Intent) {
        self.intent = intent
        intentBytes = intent.bytes
        stamps = []
    }

    /// Parses a file; throws if it is malformed.
    package init(file bytes: [UInt8]) throws {
        let wire = try Wire.decode(
            WireSubmitItem.self, from: bytes, what: "act", limitBytes: CollectedAct.bytesMax)
        guard wire.contents.isEmpty, wire.idempotencyKey.isEmpty,
            wire.stamps.count <= WireLimit.stampsPerTransaction
        else { throw MalformedBytes("act", .badField) }
        intentBytes = [UInt8](wire.intent)
        intent = try Intent(bytes: intentBytes)
        stamps = try wire.stamps.map { try EStamp($0) }
    }

    /// The encoded file.
    package var bytes: [UInt8] { Wire.encode(wire) }

    var wire: WireSubmitItem {
        var wire = WireSubmitItem()
        wire.intent = intentBytes.field
        wire.stamps = stamps.map(\.wire)
        return wire
    }

    /// Signs as author or approver, replacing any earlier signature by the same key.
    package mutating func stamp(with wallet: Wallet) throws {
        let key = try wallet.defaultKey.signingKey.publicKey().id
        stamps.removeAll { $0.key == key }
        stamps.append(
            try wallet.defaultKey.stamp(
                intent: id, purpose: wallet.person == intent.author ? .author : .approve))
    }

    /// Appends a signature.
    mutating func add(_ stamp: EStamp) { stamps.append(stamp) }
}
