import Glibc
import Synchronization

/// Writes log lines to a reader that may stall, such as a journal or a paused terminal. Logging
/// blocks only briefly, and lines are dropped until the reader resumes.
final class LogEcho: Sendable {
    private let descriptor: CInt
    /// Until this time, writes do not wait at all.
    private let hurry = Mutex(ContinuousClock.now)

    private static let patienceMs: CInt = 1_000
    /// How long writes stop waiting after a timeout.
    private static let hurryFor = Duration.seconds(60)
    /// A pipe that has room takes as much at once (`PIPE_BUF`).
    private static let pieceBytes = 4_096

    init(to descriptor: CInt = STDERR_FILENO) { self.descriptor = descriptor }

    /// Writes whole lines at a time, so that they do not mix with those of other processes.
    func write(_ lines: [UInt8]) {
        hurry.withLock { hurry in
            var rest = lines[...]
            while !rest.isEmpty {
                let isHurried = ContinuousClock.now < hurry
                var look = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                guard poll(&look, 1, isHurried ? 0 : LogEcho.patienceMs) != 0 else {
                    if !isHurried { hurry = ContinuousClock.now + LogEcho.hurryFor }
                    return
                }
                let piece = rest.prefix(LogEcho.pieceBytes)
                let last = piece.lastIndex(of: UInt8(ascii: "\n")) ?? piece.endIndex - 1
                let written = piece[...last].withUnsafeBytes {
                    Glibc.write(descriptor, $0.baseAddress, $0.count)
                }
                guard written > 0 else { return }
                rest = rest.dropFirst(written)
            }
        }
    }
}
