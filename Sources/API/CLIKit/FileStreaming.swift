import LedgerCore
import Synchronization

#if canImport(Glibc)
    package import Glibc
#elseif canImport(Musl)
    package import Musl
#else
    package import Darwin
#endif

/// Streams a large file to disk, giving it its final name only once it is complete and durable.
package final class FileStreaming: Sendable {
    private let path: String
    private let draft: String
    private let replaces: Bool
    private let descriptor: Mutex<CInt>

    /// Creates the temporary file.
    ///
    /// - Parameter replaces: whether it takes the place of a file of that name; without it there
    ///   must be none.
    package init(_ path: String, mode: mode_t = 0o600, replaces: Bool = false) throws {
        var status = stat()
        let isThere = lstat(path, &status) == 0
        guard replaces || !isThere else {
            throw CommandFailure.usage(
                "\(path) already exists", hint: "choose another path, or move the existing file")
        }
        // Renaming over a device such as /dev/null would remove it for the whole system.
        guard !isThere || status.st_mode & S_IFMT == S_IFREG else {
            throw CommandFailure.usage(
                "\(path) is not a regular file and cannot be replaced", hint: "choose another path")
        }
        self.path = path
        self.replaces = replaces
        var random = SystemRandomNumberGenerator()
        draft = "\(path).\(Identifier(using: &random)).partial"
        let opened = openFile(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard opened >= 0 else { throw FileStreaming.failure(path) }
        descriptor = Mutex(opened)
    }

    deinit { abandon() }

    package func write(_ bytes: [UInt8]) throws {
        try descriptor.withLock { descriptor in
            var position = 0
            while position < bytes.count {
                let start = position
                let count = bytes.withUnsafeBytes {
                    writeBytes(descriptor, UnsafeRawBufferPointer(rebasing: $0[start...]))
                }
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { throw FileStreaming.failure(path) }
                position += count
            }
        }
    }

    /// Makes it durable and gives it its name.
    ///
    /// - Parameter linking: creates a hard link.
    package func finish(
        linking: (UnsafePointer<CChar>, UnsafePointer<CChar>) -> CInt = link
    ) throws {
        try descriptor.withLock { descriptor in
            guard fsync(descriptor) == 0, isPlaced(linking) else {
                throw FileStreaming.failure(path)
            }
            unlink(draft)
            close(descriptor)
            descriptor = -1
        }
    }

    private func isPlaced(
        _ linking: (UnsafePointer<CChar>, UnsafePointer<CChar>) -> CInt
    ) -> Bool {
        if replaces { return rename(draft, path) == 0 }
        if linking(draft, path) == 0 { return true }
        // Fall back to rename on file systems without hard links, as on USB sticks.
        return errno != EEXIST && access(path, F_OK) != 0 && rename(draft, path) == 0
    }

    /// Leaves nothing behind.
    func abandon() {
        descriptor.withLock { descriptor in
            guard descriptor >= 0 else { return }
            close(descriptor)
            unlink(draft)
            descriptor = -1
        }
    }

    private static func failure(_ path: String) -> CommandFailure {
        let reason = String(cString: strerror(errno))
        let code = errno == ENOSPC || errno == EDQUOT ? "storage-full" : "cannot-write"
        return CommandFailure(
            .usage, code, "\(path) cannot be written: \(reason)",
            hint: "check the folder, its permissions and free space; no partial file was left")
    }
}

// Wrappers for the C functions that the methods above shadow.
private func openFile(_ path: String, _ flags: CInt, _ mode: mode_t) -> CInt {
    open(path, flags, mode)
}

private func writeBytes(_ file: CInt, _ bytes: UnsafeRawBufferPointer) -> Int {
    write(file, bytes.baseAddress, bytes.count)
}
