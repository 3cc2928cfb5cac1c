package import LedgerCore

/// The facts that a valid proof establishes.
package struct ProofReport: Hashable, Sendable {
    /// The checks performed, in order, for display.
    package var steps: [Step] = []
    package var network: String = ""
    package var channel: String = ""
    package var transaction: String = ""
    package var record: String = ""
    /// The version of the record, from 1; 0 where an existing record made the write needless.
    package var version: UInt32 = 0
    package var author: String = ""
    package var member: String = ""
    /// The block's height and time (ms since 1970).
    package var height: UInt64 = 0
    package var timeMs: UInt64 = 0
    /// The record's content, if the proof includes it.
    package var content: [UInt8]?
    /// The transaction's signers, in signature order.
    package var signers: [Signer] = []
    /// Who handed the record over to whom, in order.
    package var hops: [Hop] = []
    /// The proven state entry, if any.
    package var state: ProvenEntry?
    /// Current and former signing keys of nodes and checkpoint keys of members, newest first.
    package var stampKeys: [Identifier: [PublicKey]] = [:]
    package var checkpointKeys: [Identifier: [[UInt8]]] = [:]
    /// The member of each node, retired ones too.
    package var nodeMembers: [Identifier: Member] = [:]
    /// The latest time at or after which a quorum cosigned, in seconds since 1970. Each signer
    /// states its own time, which is not verified.
    package var checkpointSeconds: UInt64 = 0
    /// Leaves of the checkpoint's log.
    package var checkpointSize: UInt64 = 0
    /// For a deferred write, when its node claims to have accepted it, in ms since 1970.
    package var claimedMs: UInt64?
    /// The privacy officer who released a deferred write.
    package var releasedBy: String?

    /// A member of the network, past or present.
    package struct Member: Hashable, Sendable {
        package let id: Identifier
        package let name: String
    }

    /// One accepted hand-over.
    package struct Hop: Hashable, Sendable {
        /// The person who handed the record over, and the person who accepted it.
        package let from: Holder
        package let to: Holder
    }

    /// One signature and its signer.
    package struct Signer: Hashable, Sendable {
        package let purpose: StampPurpose
        package let holder: Holder

        /// The signature's purpose, as one word.
        package var act: String {
            switch purpose {
            case .author: "author"
            case .onBehalf: "on-behalf"
            case .handOver: "hand-over"
            case .accept: "accept"
            case .approve: "approve"
            case .refuse: "refuse"
            }
        }

        var words: String {
            "\(act) by \(holder.who), key \(holder.key.prefix(16))…, for which member "
                + "\(holder.member) (\(holder.memberName)) vouches"
        }
    }

    /// A key's owner, according to the proven membership.
    package struct Holder: Hashable, Sendable {
        /// Empty where it is a node's key.
        package let person: String
        /// Empty where it is a person's key.
        package let node: String
        /// The member whose administrators put the key on the ledger, and so vouch for it.
        package let member: String
        package let memberName: String
        package let roles: [String]
        /// The signing key's id.
        package let key: String

        fileprivate var who: String {
            person.isEmpty ? "node \(node)" : "\(person) (\(roles.joined(separator: ", ")))"
        }

        var words: String { "\(who) of \(member), key \(key.prefix(16))…" }
    }

    /// One check and what it found.
    package struct Step: Hashable, Sendable {
        package let name: String
        package let value: String
    }

    mutating func add(_ name: String, _ value: String) {
        steps.append(Step(name: name, value: value))
    }
}
