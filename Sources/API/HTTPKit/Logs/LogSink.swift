import Dispatch
import Glibc
import Synchronization

/// Where log lines go: stderr, and a file that is rotated at a size.
///
/// Lines keep their order and do not mix. A crash loses only those given to `writeSoon`.
/// Neither an unwritable log nor a stalled reader stops the node. If the file was moved or removed,
/// or could not be opened, the next line tries a new one.
package final class LogSink: Sendable {
    private let path: String?
    private let echo: LogEcho?
    private let limitBytes: Int
    private let file: Mutex<File>
    private let pending = Mutex<[UInt8]>([])
    private let queue = DispatchQueue(label: "cairn.log")

    /// How long a line may wait for others: too short to notice when following the log.
    private static let delayMs = 50
    /// Beyond this, the disk is slower than the requests, which then wait for it.
    private static let pendingBytesMax = 1 << 20

    private struct File {
        var descriptor: CInt = -1
        /// Its inode number.
        var number: ino_t = 0
    }

    /// - Parameters:
    ///   - path: the file, in an existing directory; `nil` for none.
    ///   - limitBytes: the size at which the file is put aside as `.1`, the one before as `.2`, …
    package init(path: String?, echoesToStderr: Bool = true, limitBytes: Int? = nil) {
        self.path = path
        echo = echoesToStderr ? LogEcho() : nil
        self.limitBytes = limitBytes ?? GatewayLimits.logFileBytesMax
        file = Mutex(path.map(LogSink.open) ?? File())
    }

    deinit { file.withLock { if $0.descriptor >= 0 { _ = close($0.descriptor) } } }

    /// Queues a line without its line break, to be written with others on another thread.
    func writeSoon(_ line: [UInt8]) {
        let waitingBytes = pending.withLock { pending in
            defer {
                pending += line
                pending.append(UInt8(ascii: "\n"))
            }
            return pending.count
        }
        if waitingBytes == 0 {
            queue.asyncAfter(deadline: .now() + .milliseconds(LogSink.delayMs)) { self.write([]) }
        } else if waitingBytes > LogSink.pendingBytesMax {
            write([])
        }
    }

    /// Writes the queued lines and then this one.
    func write(_ line: [UInt8]) {
        file.withLock { file in
            let lines = pending.withLock { exchange(&$0, with: []) } + line
            echo?.write(lines)
            guard let path, !lines.isEmpty else { return }
            var status = stat()
            let isThere =
                file.descriptor >= 0 && stat(path, &status) == 0 && status.st_ino == file.number
            let sizeBytes = isThere ? Int(status.st_size) : 0
            let isFull = sizeBytes > 0 && sizeBytes + lines.count > limitBytes
            if isFull { LogSink.rotate(path) }
            if isFull || !isThere {
                if file.descriptor >= 0 { _ = close(file.descriptor) }
                file = LogSink.open(path)
            }
            guard file.descriptor >= 0 else { return }
            LogSink.write(lines, to: file.descriptor)
        }
    }

    private static func open(_ path: String) -> File {
        // For the operator alone: who did what when is nobody else's business.
        let descriptor = Glibc.open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return File() }
        var status = stat()
        return File(
            descriptor: descriptor, number: fstat(descriptor, &status) == 0 ? status.st_ino : 0)
    }

    private static func rotate(_ path: String) {
        for number in stride(from: GatewayLimits.logFilesKept - 1, through: 1, by: -1) {
            _ = rename("\(path).\(number)", "\(path).\(number + 1)")
        }
        _ = rename(path, "\(path).1")
    }

    private static func write(_ bytes: [UInt8], to descriptor: CInt) {
        bytes.withUnsafeBytes { _ = Glibc.write(descriptor, $0.baseAddress, $0.count) }
    }
}
