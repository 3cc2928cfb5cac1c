import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Standard output and error, written at once: nothing is lost when the process ends.
package enum Output {
    /// One line; control characters in it are escaped.
    package static func line(_ text: String) {
        write(STDOUT_FILENO, Array((TerminalText.escaped(text) + "\n").utf8))
    }

    /// Bytes as they are: a file's content.
    package static func raw(_ bytes: [UInt8]) { write(STDOUT_FILENO, bytes) }

    /// JSON on lines of its own.
    package static func json(_ bytes: [UInt8]) { raw(TerminalText.json(bytes) + [0x0a]) }

    /// Writes to stderr unescaped; the caller must escape untrusted text.
    package static func error(_ text: String) { write(STDERR_FILENO, Array(text.utf8)) }

    package static var isTerminal: Bool { isatty(STDOUT_FILENO) == 1 }
    package static var isErrorTerminal: Bool { isatty(STDERR_FILENO) == 1 }

    /// The system's error for what did not reach standard output; 0 for none.
    private static let problem = Atomic<CInt>(0)

    private static let isLeft = Atomic(false)

    /// Whether the reader has closed standard output, as in `cairn search … | head`, so that a
    /// command that only prints can stop.
    package static var isUnread: Bool { isLeft.load(ordering: .relaxed) }

    /// The failure if writing to standard output failed; otherwise `nil`.
    static var failure: CommandFailure? {
        let code = problem.load(ordering: .relaxed)
        guard code != 0 else { return nil }
        return CommandFailure(
            .usage, code == ENOSPC || code == EDQUOT ? "storage-full" : "cannot-write",
            "the output was cut off: \(String(cString: strerror(code)))",
            hint: "check free space and permissions at the output's destination")
    }

    private static func write(_ file: CInt, _ bytes: [UInt8]) {
        var position = 0
        while position < bytes.count {
            let start = position
            let count = bytes.withUnsafeBytes {
                writeBytes(file, UnsafeRawBufferPointer(rebasing: $0[start...]))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                if file == STDOUT_FILENO { note(errno) }
                return
            }
            position += count
        }
    }

    /// Records a write error. A closed pipe or descriptor is not a failure.
    private static func note(_ code: CInt) {
        switch code {
        case EPIPE: isLeft.store(true, ordering: .relaxed)
        case EBADF: break
        default: problem.store(code, ordering: .relaxed)
        }
    }
}

// `write` inside `Output` is its own; this reaches the C library's.
private func writeBytes(_ file: CInt, _ bytes: UnsafeRawBufferPointer) -> Int {
    write(file, bytes.baseAddress, bytes.count)
}
