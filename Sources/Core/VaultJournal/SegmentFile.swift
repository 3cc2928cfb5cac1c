import Glibc
import Synchronization

/// A system call on a journal's file or folder failed.
package struct JournalError: Error {
    package let operation: String
    package let path: String
    package let number: Int32

    init(_ operation: String, _ path: String, _ number: Int32 = errno) {
        self.operation = operation
        self.path = path
        self.number = number
    }
}

/// An open segment of a journal. It is unlocked and closed with its last reference.
final class SegmentFile: Sendable {
    let path: String
    private let descriptor: Int32
    /// The kernel reports a failed write-back only once, but it may concern every writer.
    private let failure = Mutex<JournalError?>(nil)

    /// `nil` if the file does not exist.
    init?(_ path: String, _ flags: Int32) throws {
        let descriptor = open(path, flags | O_CLOEXEC | O_NONBLOCK, 0o600)
        if descriptor < 0, errno == ENOENT { return nil }
        guard descriptor >= 0 else { throw JournalError("open", path) }
        self.path = path
        self.descriptor = descriptor
    }

    deinit {
        // A child process that is being started shares the descriptor, and would keep the lock.
        _ = flock(descriptor, LOCK_UN)
        close(descriptor)
    }

    /// Creates a locked segment whose name is durable. The folder's parent must exist.
    static func create(_ name: String, in folder: String) throws -> SegmentFile {
        guard mkdir(folder, 0o700) == 0 || errno == EEXIST,
            let file = try SegmentFile("\(folder)/\(name)", O_RDWR | O_CREAT | O_EXCL)
        else { throw JournalError("mkdir", folder) }
        do {
            try file.lock()
            try sync(folder: folder)
            try sync(folder: folder + "/..")
        } catch {
            unlink(file.path)
            throw error
        }
        return file
    }

    static func sync(folder: String) throws {
        guard let file = try SegmentFile(folder, O_RDONLY | O_DIRECTORY) else { return }
        guard fsync(file.descriptor) == 0 else { throw JournalError("fsync", folder) }
    }

    /// Throws if another journal holds the lock.
    func lock() throws {
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else { throw JournalError("flock", path) }
    }

    var hasFailed: Bool { failure.withLock { $0 != nil } }

    func size() throws -> Int {
        let size = lseek(descriptor, 0, SEEK_END)
        guard size >= 0 else { throw JournalError("lseek", path) }
        return size
    }

    /// The part of a range that the file has.
    func read(_ range: Range<Int>) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, done in
            while done < range.count, let start = buffer.baseAddress {
                let count = pread(
                    descriptor, start + done, range.count - done, range.lowerBound + done)
                if count == 0 { break }
                guard count > 0 || errno == EINTR else { throw JournalError("read", path) }
                done += max(0, count)
            }
        }
    }

    func write(_ bytes: [UInt8], at offset: Int) throws {
        var done = 0
        while done < bytes.count {
            let count = bytes[done...].withUnsafeBytes {
                pwrite(descriptor, $0.baseAddress, $0.count, offset + done)
            }
            guard count >= 0 || errno == EINTR else { throw JournalError("write", path) }
            done += max(0, count)
        }
    }

    /// Makes all appends durable. Throws if the file is no longer at its path, as after its backend
    /// was emptied or replaced: nobody would find them.
    func sync() throws {
        try failure.withLock { failure in
            if let failure { throw failure }
            var held = stat()
            var named = stat()
            if fdatasync(descriptor) != 0 {
                failure = JournalError("fdatasync", path)
            } else if fstat(descriptor, &held) != 0 || stat(path, &named) != 0
                || (held.st_dev, held.st_ino) != (named.st_dev, named.st_ino)
            {
                failure = JournalError("stat", path, ESTALE)
            }
            if let failure { throw failure }
        }
    }
}
