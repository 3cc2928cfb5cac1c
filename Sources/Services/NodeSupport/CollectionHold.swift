import Glibc

/// Keeps a node from removing fragments while they are copied: a shared lock on `DIR/providers`.
package final class CollectionHold: Sendable {
    private let descriptor: Int32

    /// Waits for a round of collection that is under way.
    package init(_ directory: DataDirectory) throws {
        let path = directory.path + "/providers"
        descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileStream.failure("cannot open", path) }
        while flock(descriptor, LOCK_SH) != 0 {
            guard errno == EINTR else { throw FileStream.failure("cannot lock", path) }
        }
    }

    /// Lets collection go on.
    package func release() { _ = flock(descriptor, LOCK_UN) }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// What collection holds for a round; `nil` while a backup is made.
    package static func forRound(_ directory: DataDirectory) -> DataDirectoryLock? {
        let descriptor = open(directory.path + "/providers", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            close(descriptor)
            return nil
        }
        return DataDirectoryLock(descriptor: descriptor)
    }
}
