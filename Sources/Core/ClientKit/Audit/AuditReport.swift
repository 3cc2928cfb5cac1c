package import LedgerCore

/// What happened on a ledger between two states of its log. All counts come from transactions that
/// are log leaves, or from refusals committed to by a header that is a leaf.
package struct AuditReport: Sendable {
    /// Counts for one contract and one submitting member.
    package struct Line: Hashable, Sendable {
        package let contract: String
        /// The member's id; `nil` where no member has such a node.
        package let member: Identifier?
        package var accepted = 0
        /// Record versions written through the `records` contract.
        package var writes = 0
        /// Refusal counts by reason.
        package var refused: [String: Int] = [:]
    }

    /// An accepted change to members or people.
    package struct Event: Hashable, Sendable {
        /// For example `member-admitted`.
        package let kind: String
        package let height: UInt64
        /// The member, node, person or key.
        package let subject: String
        /// The member's name.
        package let name: String
    }

    /// A state of the log, with the result of its signature check.
    package struct State: Sendable {
        package var height: UInt64
        package var size: UInt64
        package var root: Digest
        package var timeMs: UInt64
        /// The result of the signature check, as text.
        package var signatures: String
    }

    package internal(set) var network: Digest
    package internal(set) var channel: String
    package internal(set) var from: State
    package internal(set) var to: State
    package internal(set) var blocks: UInt64 = 0
    /// Times of the first and last audited block; 0 if there are none.
    package internal(set) var firstMs: UInt64 = 0
    package internal(set) var lastMs: UInt64 = 0
    package internal(set) var lines: [Line] = []
    package internal(set) var events: [Event] = []
    /// Names of members by id.
    package internal(set) var names: [Identifier: String] = [:]

    package var accepted: Int { lines.reduce(0) { $0 + $1.accepted } }
    package var refused: Int { lines.reduce(0) { $0 + $1.refused.values.reduce(0, +) } }

    /// The report's assumptions and limits.
    package static let basis = [
        "the newer log was recomputed, leaf by leaf, from the older log and the blocks between",
        "counts cover the transactions in those blocks; block headers commit to the refusals",
        "a transaction counts for the member whose node submitted it, as admitted in the log",
        "members before the first state are as the node reports them; complete from block 0",
        "not rechecked: contracts, signatures, state; actions by proposal count under approvals",
        "so a genesis file as --trust accepts forged member and key changes: use a key file",
    ]
}
