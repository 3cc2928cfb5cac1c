import Glibc

/// Pauses orphan collection while fragments are copied: a shared lock on `DIR/providers`.
package final class CollectionHold: Sendable {
    private let descriptor: Int32

    /// Takes the lock, waiting for a running collection round to end.
    package init(_ directory: DataDirectory) throws {
        let path = directory.path + "/providers"
        descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileStream.failure("cannot open", path) }
        while flock(descriptor, LOCK_SH) != 0 {
            guard errno == EINTR else { throw FileStream.failure("cannot lock", path) }
        }
    }

    /// Lets collection resume.
    package func release() { _ = flock(descriptor, LOCK_UN) }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Takes the exclusive lock for a collection round; `nil` while a backup runs.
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
