package import NIOCore

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// The bytes of a file in pieces: for request bodies, and for hashing.
///
/// Reads block their thread; they come from the page cache or a disk, in pieces of a millisecond.
package struct FileChunks: AsyncSequence, Sendable {
    package typealias Element = ByteBuffer

    let path: String

    /// Large enough to amortise the system call, small enough to hold four at a time.
    package static let sizeBytes = 256 * 1024

    package init(path: String) { self.path = path }

    package func makeAsyncIterator() -> Iterator { Iterator(path: path) }

    package struct Iterator: AsyncIteratorProtocol {
        private let path: String
        private var file: OpenFile?

        init(path: String) { self.path = path }

        package mutating func next() async throws -> ByteBuffer? {
            let file = try self.file ?? OpenFile(path)
            self.file = file
            let bytes = try file.read(max: FileChunks.sizeBytes)
            return bytes.isEmpty ? nil : ByteBuffer(bytes: bytes)
        }
    }
}

/// A file opened for reading, closed with its last reference. One reader at a time uses it.
package final class OpenFile {
    let path: String
    private let descriptor: CInt
    /// The size when the file was opened.
    package let sizeBytes: Int

    /// - Throws: ``ClientError/file(path:cause:)``.
    package init(_ path: String) throws(ClientError) {
        self.path = path
        // O_NONBLOCK, because opening a pipe without a writer would block. Files ignore it.
        descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else {
            // ENXIO: the path is a socket.
            if errno == ENXIO { throw .file(path: path, cause: OpenFile.notRegular) }
            throw OpenFile.error(path)
        }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else {
            let fault = OpenFile.error(path)
            close(descriptor)
            throw fault
        }
        guard status.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            throw .file(path: path, cause: OpenFile.notRegular)
        }
        sizeBytes = Int(status.st_size)
    }

    deinit { close(descriptor) }

    /// The next bytes, at most `max`; none at the end.
    package func read(max: Int) throws(ClientError) -> [UInt8] {
        var failed = false
        let bytes = [UInt8](unsafeUninitializedCapacity: max) { buffer, count in
            var result: Int
            repeat {
                result = readBytes(descriptor, buffer.baseAddress, max)
            } while result < 0 && errno == EINTR
            failed = result < 0
            count = Swift.max(result, 0)
        }
        if failed { throw OpenFile.error(path) }
        return bytes
    }

    /// The bytes from `offset` on, at most `max`; fewer only at the end.
    package func read(at offset: Int, max: Int) throws(ClientError) -> [UInt8] {
        var failed = false
        let bytes = [UInt8](unsafeUninitializedCapacity: max) { buffer, count in
            while count < max {
                let rest = UnsafeMutableBufferPointer(rebasing: buffer[count...])
                let result = pread(descriptor, rest.baseAddress, rest.count, off_t(offset + count))
                if result < 0, errno == EINTR { continue }
                failed = result < 0
                if result <= 0 { return }
                count += result
            }
        }
        if failed { throw OpenFile.error(path) }
        return bytes
    }

    /// Reads the rest of the file.
    ///
    /// - Throws: ``ClientError/file(path:cause:)``, also if it has more than `max` bytes.
    package func readAll(max: Int) throws(ClientError) -> [UInt8] {
        guard sizeBytes <= max else {
            throw .file(path: path, cause: "is larger than \(max >> 20) MiB")
        }
        // Ask for one extra byte, to reach the end without growing the buffer.
        var bytes = try read(max: Swift.max(sizeBytes, 1) + 1)
        while true {
            let more = try read(max: FileChunks.sizeBytes)
            if more.isEmpty { return bytes }
            bytes += more
            guard bytes.count <= max else {
                throw .file(path: path, cause: "is larger than \(max >> 20) MiB")
            }
        }
    }

    private static let notRegular = "is not a regular file"

    private static func error(_ path: String) -> ClientError {
        .file(path: path, cause: String(cString: strerror(errno)))
    }
}

// Calls libc's `read`, which `OpenFile.read` shadows.
private func readBytes(_ file: CInt, _ buffer: UnsafeMutableRawPointer?, _ count: Int) -> Int {
    read(file, buffer, count)
}
