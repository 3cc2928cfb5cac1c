import Glibc
import Synchronization

/// Log lines for somebody who may stop reading: a journal that stands still, a terminal on hold.
/// Nobody who logs waits for them but for a moment; what comes until they read on is left out.
final class LogEcho: Sendable {
    private let descriptor: CInt
    /// Until when nobody waits at all.
    private let hurry = Mutex(ContinuousClock.now)

    private static let patienceMs: CInt = 1_000
    /// After a wait in vain.
    private static let hurryFor = Duration.seconds(60)
    /// A pipe that has room takes as much at once (`PIPE_BUF`).
    private static let pieceBytes = 4_096

    init(to descriptor: CInt = STDERR_FILENO) { self.descriptor = descriptor }

    /// One line at a time, so that they do not mix.
    func write(_ line: [UInt8]) {
        hurry.withLock { hurry in
            var rest = line[...]
            while !rest.isEmpty {
                let isHurried = ContinuousClock.now < hurry
                var look = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                guard poll(&look, 1, isHurried ? 0 : LogEcho.patienceMs) != 0 else {
                    if !isHurried { hurry = ContinuousClock.now + LogEcho.hurryFor }
                    return
                }
                let written = rest.prefix(LogEcho.pieceBytes).withUnsafeBytes {
                    Glibc.write(descriptor, $0.baseAddress, $0.count)
                }
                guard written > 0 else { return }
                rest = rest.dropFirst(written)
            }
        }
    }
}
