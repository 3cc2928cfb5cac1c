package import LedgerCore
package import SwiftProtobuf

/// What holds for every transaction of a block.
package struct BlockContext: Sendable {
    package let network: Digest
    package let channel: String
    package let height: UInt64
    package let timeMs: UInt64

    package init(network: Digest, channel: String, height: UInt64, timeMs: UInt64) {
        self.network = network
        self.channel = channel
        self.height = height
        self.timeMs = timeMs
    }
}

/// The rules of the ledger: deterministic, versioned, pure.
package enum Contracts {
    /// The version of a contract's commands that clients use where they need nothing newer.
    package static let version: UInt32 = 1

    /// The name by which intents address a contract. A feature adds its own in an extension.
    package struct Name: Hashable, Sendable {
        package let rawValue: String

        package init(rawValue: String) { self.rawValue = rawValue }

        package static let members = Name(rawValue: "members")
        package static let people = Name(rawValue: "people")
        package static let records = Name(rawValue: "records")
        package static let approvals = Name(rawValue: "approvals")
        package static let erasure = Name(rawValue: "erasure")
        package static let sharing = Name(rawValue: "sharing")
        package static let basis = Name(rawValue: "basis")
        package static let emergency = Name(rawValue: "emergency")
        package static let access = Name(rawValue: "access")

        /// Whether commands can be proposed for later approval. Those that name encrypted content
        /// cannot, because uncommitted content is kept only briefly (docs/design/vault.md).
        var isProposable: Bool { self == .members || self == .people }

        /// Whether the contract affects membership. Snapshots carry all its transactions, and a
        /// proof those that it needs.
        package var isMembership: Bool { isProposable || self == .approvals }

        /// Whether a node may sign this contract's commands for its member's people.
        var admitsOnBehalf: Bool { self == .records || self == .emergency }
    }

    /// Whether a transaction affects membership. These can be replayed without records.
    package static func isMembership(_ transaction: UnverifiedTransaction) -> Bool {
        Name(rawValue: transaction.intent.contract).isMembership
    }

    /// Applies one transaction: changes `state`, or throws a `Refusal` and changes nothing.
    ///
    /// - Parameter isDuplicate: whether a transaction of that id was accepted before.
    /// - Throws: `Refusal`; any other error is damage of the store below.
    package static func apply(
        _ verified: VerifiedTransaction, submittedBy node: Identifier, in context: BlockContext,
        state: inout StateOverlay, isDuplicate: (Digest) throws -> Bool
    ) throws {
        try apply(
            verified, submittedBy: node, in: context, reads: nil, state: &state,
            isDuplicate: isDuplicate)
    }

    /// - Parameter reads: the transaction's prefetched state entries, if any.
    static func apply(
        _ verified: VerifiedTransaction, submittedBy node: Identifier, in context: BlockContext,
        reads: RecordReads?, state: inout StateOverlay, isDuplicate: (Digest) throws -> Bool
    ) throws {
        func run(_ name: Name) throws {
            try apply(
                verified.transaction, to: name, submittedBy: node, in: context, reads: reads,
                state: &state,
                isDuplicate: isDuplicate)
        }
        let intent = verified.transaction.intent
        let name: Name
        do {
            name = try state.memo.active(intent, state)
        } catch let refusal as Refusal {
            guard try ContractVersions.isFirst(intent, state) else { throw refusal }
            do { try run(.members) } catch let problem as Refusal {
                // A ledger without a version table must keep its old refusal reason for replay.
                throw try ContractVersions.entry(state) == nil ? refusal : problem
            }
            return
        }
        try run(name)
    }

    private static func apply(
        _ transaction: UnverifiedTransaction, to name: Name, submittedBy node: Identifier,
        in context: BlockContext, reads: RecordReads?, state: inout StateOverlay,
        isDuplicate: (Digest) throws -> Bool
    ) throws {
        let intent = transaction.intent
        let deferral = transaction.deferral
        if let deferral { try Deferrals.check(transaction, deferral, context, state) }
        try checkWindow(
            intent, of: name, atMs: deferral?.claimedMs ?? context.timeMs, context, state)
        // A node started from a snapshot cannot verify ids whose windows have ended. Repeats of
        // what may arrive later are refused by the state entries that the original wrote.
        let isKnown =
            name == .emergency
            ? try state.value(.emergency(transaction.id)) != nil
            : try context.timeMs <= intent.notAfterMs && isDuplicate(transaction.id)
        if isKnown { throw Refusal(.duplicate) }
        if name.isProposable, try state.value(.proposal(transaction.id)) != nil {
            throw Refusal(.duplicate)
        }
        let authority = try state.memo.authority(
            transaction, submittedBy: node, contract: name, state: state)
        guard authority.keysFromMs <= intent.notBeforeMs else { throw Refusal(.keyNotYet) }
        guard name == .records || transaction.attachment.namesNoRecord else {
            throw Refusal(.malformed)
        }
        try state.attempt { state in
            switch name {
            case .members, .people:
                try Revocation.admit(transaction, &state)
                try govern(intent, as: name, authority, context, state: &state)
            case .records:
                try Records.apply(transaction, authority, context, reads: reads, state: &state)
            case .approvals:
                try Approvals.apply(
                    transaction, authority, context, state: &state, isDuplicate: isDuplicate)
            default:
                guard let contract = state.contracts[name] else {
                    throw LackedVersion(intent.contract, intent.contractVersion)
                }
                // Nothing may keep an emergency off the ledger.
                if name != .emergency { try SealedSigners.admit(transaction, &state) }
                try contract.apply(transaction, authority, context, state: &state)
            }
        }
    }

    /// Carries out a command about members or people, or an approved proposal.
    static func govern(
        _ intent: Intent, as name: Name, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        switch name {
        case .members:
            try Members.apply(
                intent.command, version: intent.contractVersion, authority, context, state: &state)
        case .people:
            try People.apply(intent, authority, state: &state)
        default:
            guard let contract = state.governed(intent) else { throw Refusal(.notProposable) }
            if state.memo.isMembershipOnly { return }
            try contract.govern(intent, authority, context, state: &state)
        }
    }

    /// The policy of a command that can be proposed, whether or not its version is active.
    static func declared(
        by intent: Intent, author member: Identifier, _ state: StateOverlay
    ) throws -> DeclaredPolicy {
        switch Name(rawValue: intent.contract) {
        case .members:
            let command: WireMembersCommand = try command(intent.command)
            guard Members.isKnown(command, version: intent.contractVersion) else {
                throw Refusal(.malformed)
            }
            return try Members.declared(by: command, author: member, state)
        case .people:
            return try People.declared(
                by: command(intent.command), version: intent.contractVersion,
                atMs: intent.notBeforeMs, author: member, state)
        default:
            guard state.governed(intent) != nil else { throw Refusal(.notProposable) }
            return DeclaredPolicy(policy: try VoterSet.majority(state), member: member)
        }
    }

    private static func checkWindow(
        _ intent: Intent, of name: Name, atMs timeMs: UInt64, _ context: BlockContext,
        _ state: StateOverlay
    ) throws {
        guard intent.network == context.network else { throw Refusal(.wrongNetwork) }
        guard intent.channel == context.channel else { throw Refusal(.wrongChannel) }
        guard intent.notBeforeMs <= timeMs else { throw Refusal(.outsideWindow) }
        // Accept late break-glass events, since a node may have been offline for days.
        if name == .emergency { return }
        guard
            try timeMs <= intent.notAfterMs || Deferrals.isWithdrawal(intent, state)
                || Revocation.mayBeLate(intent, state) || OrdererReplacement.command(intent) != nil
        else {
            throw Refusal(.outsideWindow)
        }
        guard try intent.notAfterMs - intent.notBeforeMs <= state.memo.windowMaxMs(state) else {
            throw Refusal(.windowTooLong)
        }
    }

    /// Decodes a contract's command.
    package static func command<Message: SwiftProtobuf.Message>(_ bytes: [UInt8]) throws -> Message
    {
        do {
            return try Wire.command(Message.self, from: bytes)
        } catch {
            throw Refusal(.malformed)
        }
    }
}
