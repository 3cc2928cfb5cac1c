package import AccessAudit

/// Decides which member is told of a read.
///
/// A struct, because a closure that is itself the value of a `Mutex` gets wrapped once more at each
/// access, until calling it overflows the stack.
package struct Addressee: Sendable {
    /// Gives the note as it is to be kept.
    package var address: @Sendable (AccessNote) throws -> AccessNote = { $0 }
}
