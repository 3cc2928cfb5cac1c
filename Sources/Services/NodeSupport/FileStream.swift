import Crypto
import Glibc
import LedgerCore
import struct LedgerCore.Digest

/// A file that is read or written from its beginning; closes with its last reference.
package final class FileStream: Sendable {
    private let descriptor: Int32
    private let path: String

    package init(reading path: String) throws {
        self.path = path
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileStream.failure("cannot open", path) }
    }

    package init(creating path: String) throws {
        self.path = path
        descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw FileStream.failure("cannot write", path) }
    }

    deinit { close(descriptor) }

    /// The length now.
    package var size: UInt64 {
        get throws {
            var status = stat()
            guard fstat(descriptor, &status) == 0 else {
                throw FileStream.failure("cannot read", path)
            }
            return UInt64(clamping: status.st_size)
        }
    }

    /// Reads at most `count` bytes; empty at the end of the file.
    package func read(_ count: Int) throws -> [UInt8] {
        var failed = false
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, used in
            var got: Int
            repeat {
                got = Glibc.read(descriptor, buffer.baseAddress, count)
            } while got < 0 && errno == EINTR
            failed = got < 0
            used = max(0, got)
        }
        guard !failed else { throw FileStream.failure("cannot read", path) }
        return bytes
    }

    /// Reads at most `count` bytes from `offset`; empty past the end of the file.
    package func piece(at offset: UInt64, _ count: Int) throws -> [UInt8] {
        guard let place = off_t(exactly: offset), lseek(descriptor, place, SEEK_SET) >= 0 else {
            throw FileStream.failure("cannot read", path)
        }
        return try read(count)
    }

    /// Reads exactly `count` bytes; `nil` if the file ends first.
    package func whole(_ count: Int) throws -> [UInt8]? {
        var bytes = [UInt8]()
        while bytes.count < count {
            let piece = try read(min(1 << 20, count - bytes.count))
            if piece.isEmpty { return nil }
            bytes += piece
        }
        return bytes
    }

    package func write(_ bytes: [UInt8]) throws {
        guard FileSystem.writeAll(bytes[...], to: descriptor) else {
            throw FileStream.failure("cannot write", path)
        }
    }

    /// Waits until it is durable.
    package func sync() throws {
        guard fsync(descriptor) == 0 else { throw FileStream.failure("cannot write", path) }
    }

    package static func failure(_ what: String, _ path: String) -> NodeError {
        let reason = String(cString: strerror(errno))
        let isFull = errno == ENOSPC || errno == EDQUOT
        return NodeError(
            isFull ? .storageFull : .damaged, "\(what) \(path): \(reason)",
            hint: isFull
                ? "free space there and run the command again; files already complete are intact"
                : "check the directory, and that this user may read and write there")
    }
}
