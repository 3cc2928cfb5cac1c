import CairnKit
import ChildProcess
import FoundationEssentials

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// A child process that runs this executable with other arguments.
///
/// These children stay in the demo's process group, so killing the group leaves none behind.
final class DemoProcess {
    private let child: LocalProcess
    private let arguments: [String]

    /// Short, because the demo runs brief commands in sequence.
    private static let pollMs = 10
    /// How much of a log an error message quotes.
    private static let tailLines = 20

    /// Starts the child.
    ///
    /// - Parameter log: The file that receives its output and errors.
    init(_ arguments: [String], log: String) throws {
        self.arguments = arguments
        let executable = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        do {
            child = try LocalProcess(
                [executable] + arguments, environment: ProcessInfo.processInfo.environment,
                log: log, sharesGroup: true)
        } catch let error as LocalProcessError {
            throw CommandFailure(starting: error)
        }
    }

    /// Keeps this process alive, and able to stop its children, when its output is closed.
    static func ignoreBrokenPipes() { signal(SIGPIPE, SIG_IGN) }

    /// Runs a command to completion and returns its output.
    ///
    /// - Parameter folder: Holds the output while the command runs.
    @discardableResult
    static func run(_ arguments: [String], in folder: String) async throws -> String {
        let log = "\(folder)/command-\(UUID().uuidString).out"
        defer { unlink(log) }
        let process = try DemoProcess(arguments, log: log)
        try await process.waitForSuccess()
        return process.child.output
    }

    var id: Int { child.id }

    var isRunning: Bool { child.isRunning }

    /// How the child ended, for example "exited with status 2".
    var ending: String {
        guard let status = child.status else { return "is running" }
        let signal = status & 0x7f
        return signal == 0
            ? "exited with status \(status >> 8 & 0xff)" : "was killed by signal \(signal)"
    }

    /// Whether SIGKILL ended the child, which then had no chance to log a reason.
    var wasKilled: Bool { child.status.map { $0 & 0x7f == SIGKILL } ?? false }

    /// The last lines of the log, or the top of a crashed thread's stack.
    var tail: [String] {
        let lines = child.output.split(separator: "\n").map(String.init)
        let crash = lines.lastIndex { $0.hasPrefix("Thread ") && $0.hasSuffix("crashed:") }
        return Array(
            crash.map { lines[$0...].prefix(Self.tailLines) } ?? lines.suffix(Self.tailLines))
    }

    /// Waits for the first complete output line that matches.
    ///
    /// - Throws: ``CommandFailure`` if the child exits without printing one.
    func waitForLine(where matches: (String) -> Bool) async throws -> String {
        guard let line = try await child.line(within: nil, where: matches) else { throw failure }
        return line
    }

    /// Waits until the child exits with status 0. Cancellation stops the child.
    func waitForSuccess() async throws {
        defer { stop() }
        while isRunning { try await Task.sleep(for: .milliseconds(Self.pollMs)) }
        guard child.status == 0 else { throw failure }
    }

    /// Asks the child to shut down.
    func terminate() { child.terminate() }

    /// Asks the child to shut down and blocks until it has, so it also works in a cancelled task.
    func stop() { child.stop() }

    /// Quotes the child's own error, or else the last line of its output.
    private var failure: CommandFailure {
        let lines = tail
        let prefix = "error: "
        let error = lines.last { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
        let command = arguments.prefix { !$0.hasPrefix("-") }.joined(separator: " ")
        return CommandFailure(
            .server, "cannot-start",
            "`cairn \(command)` \(ending)" + ((error ?? lines.last).map { ": \($0)" } ?? ""),
            hint: "the demo needs three free ports from --port on, six with --etcd, and a folder "
                + "of its own (--data)")
    }
}
