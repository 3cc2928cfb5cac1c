/// Why an audit between two states of a log failed.
package typealias AuditRefusal = VerifierRefusal<AuditFault>

/// The reasons for an audit failure, with their codes.
package enum AuditFault: String, Sendable, CaseIterable {
    /// What the node sent is malformed, or ends early.
    case damaged = "audit-damaged"
    /// Checkpoints and blocks are of different logs.
    case otherLog = "other-log"
    /// One log cannot have been in both states: it was forked, or rewritten.
    case fork = "fork"
    /// The log is shorter than the checkpoint.
    case rolledBack = "rolled-back"
    /// A block's content does not match its header.
    case blockMismatch = "block-mismatch"
    /// No quorum of the members, or of the trusted keys, signed the checkpoint.
    case notTrusted = "checkpoint-not-trusted"
}
