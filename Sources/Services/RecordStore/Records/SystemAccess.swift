/// Why code decrypts a record without a `RecordReader`, which would decide and audit the read.
///
/// The reason changes nothing at run time. It is a required argument, so that a forgotten access
/// decision does not compile. If none of these is true, use the request's reader.
package enum SystemAccess: Sendable {
    /// The access decision for this caller and record is made beside this call.
    case decided
    /// The content feeds a check, a calculation or a notice, and is not itself shown or sent.
    case rule
    /// It is read to write its next version, or to reconcile, move, label or erase records.
    case rewrite
    /// It leaves under a share, order, token, legal duty, study or receiver, by that one's rules.
    case delivery
    /// An officer or auditor sees it, which is audited separately.
    case oversight
    /// It is no patient's clinical record, but a catalogue, a directory or a feature's own record.
    case bookkeeping
}
