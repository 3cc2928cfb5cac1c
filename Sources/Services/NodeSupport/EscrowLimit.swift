/// Bounds of what is handed over.
package enum EscrowLimit {
    /// Bytes of a file in one request: an answer of a peer may have 1 MiB.
    package static let pieceBytes = 512 * 1024
    /// Anything else that is said: parts are 1.2 kB each.
    package static let messageBytes = 64 * 1024
    /// Of a holder, with an emergency set.
    package static let answerBytes = 1 << 20
    /// An emergency set, with room for all parts' digests.
    package static let setBytes = 1 << 20
    /// Names by which one is found: of a patient's identifiers, a file each.
    package static let names = 16
    /// What own writes still have, beside what they leave free, where no more is kept for others: a
    /// gigabyte at most, however much somebody has them leave.
    package static func room(beside reserveBytes: UInt64) -> UInt64 {
        min(31 * reserveBytes, 1 << 30)
    }
    /// A keys' file that one holder takes: some twenty million versions.
    package static let fileBytes: UInt64 = 4 << 30
    /// Deposits of one member that a holder keeps until it hears which one counts.
    package static let deposits = 4
}
