import CairnKit
import FoundationEssentials

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// A child process that runs this executable with other arguments.
///
/// Uses `posix_spawn` because Foundation's `Process` passes on the calling thread's blocked signals
/// and gives the child its own process group. These children stay in the demo's group, so killing
/// the group leaves none behind.
final class DemoProcess {
    let id: pid_t
    private let arguments: [String]
    private let log: String?
    private var status: CInt?
    private var isTerminating = false

    /// Short, because the demo runs brief commands in sequence.
    private static let pollMs = 10
    /// How long a child may take to shut down before it is killed.
    private static let stopSeconds = 45
    /// How much of a log an error message quotes.
    private static let tailLines = 20

    /// Starts the child.
    ///
    /// - Parameter log: The file that receives its output and errors; `nil` shares this process's.
    init(_ arguments: [String], log: String?) throws {
        self.arguments = arguments
        self.log = log
        var files = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&files)
        defer { posix_spawn_file_actions_destroy(&files) }
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        if let log {
            // Private: the output can contain an invitation or a login link.
            let flags = O_WRONLY | O_CREAT | O_TRUNC | O_APPEND
            posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, log, flags, 0o600)
            posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO)
        }
        id = try Self.spawn(arguments, files: &files, log: log)
    }

    private static func spawn(
        _ arguments: [String], files: inout posix_spawn_file_actions_t, log: String?
    ) throws -> pid_t {
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        for number in [SIGINT, SIGTERM, SIGPIPE] { sigaddset(&signals, number) }
        posix_spawnattr_setsigdefault(&attributes, &signals)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))

        let executable = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let argv = ([executable] + arguments).map { strdup($0) }
        let environment = ProcessInfo.processInfo.environment.map { strdup("\($0)=\($1)") }
        defer { for text in argv + environment { free(text) } }
        var id: pid_t = 0
        let code = posix_spawn(
            &id, executable, &files, &attributes, argv + [nil], environment + [nil])
        guard code == 0 else {
            throw CommandFailure(
                .server, "cannot-start",
                "cannot run \(executable): \(String(cString: strerror(code)))",
                hint: "check that it exists" + (log.map { " and that \($0) is writable" } ?? ""))
        }
        return id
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
        return process.output
    }

    var isRunning: Bool {
        guard status == nil else { return false }
        var found: CInt = 0
        let result = waitpid(id, &found, WNOHANG)
        if result == id || result < 0 && errno == ECHILD { status = found }
        return status == nil
    }

    /// Everything the child has written to its log.
    var output: String {
        let bytes = log.flatMap { FileManager.default.contents(atPath: $0) }
        return String(decoding: bytes ?? Data(), as: UTF8.self)
    }

    /// How the child ended, for example "exited with status 2".
    var ending: String {
        guard let status else { return "is running" }
        let signal = status & 0x7f
        return signal == 0
            ? "exited with status \(status >> 8 & 0xff)" : "was killed by signal \(signal)"
    }

    /// Whether SIGKILL ended the child, which then had no chance to log a reason.
    var wasKilled: Bool { status.map { $0 & 0x7f == SIGKILL } ?? false }

    /// The last lines of the log, or the top of a crashed thread's stack.
    var tail: [String] {
        let lines = output.split(separator: "\n").map(String.init)
        let crash = lines.lastIndex { $0.hasPrefix("Thread ") && $0.hasSuffix("crashed:") }
        return Array(
            crash.map { lines[$0...].prefix(Self.tailLines) } ?? lines.suffix(Self.tailLines))
    }

    /// Waits for the first complete output line that matches.
    ///
    /// - Throws: ``CommandFailure`` if the child exits without printing one.
    func waitForLine(where matches: (Substring) -> Bool) async throws -> String {
        while true {
            let wasRunning = isRunning
            let lines = output.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
            if let line = lines.first(where: matches) { return String(line) }
            guard wasRunning else { throw failure }
            try await Task.sleep(for: .milliseconds(Self.pollMs))
        }
    }

    /// Waits until the child exits with status 0. Cancellation stops the child.
    func waitForSuccess() async throws {
        defer { stop() }
        while isRunning { try await Task.sleep(for: .milliseconds(Self.pollMs)) }
        guard status == 0 else { throw failure }
    }

    /// Asks the child to shut down.
    func terminate() {
        guard isRunning, !isTerminating else { return }
        isTerminating = true
        kill(id, SIGTERM)
    }

    /// Asks the child to shut down and blocks until it has, so it also works in a cancelled task.
    func stop() {
        terminate()
        let deadline = ContinuousClock.now + .seconds(Self.stopSeconds)
        while isRunning {
            if ContinuousClock.now > deadline { kill(id, SIGKILL) }
            usleep(useconds_t(Self.pollMs * 1_000))
        }
    }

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
