import Foundation
import Glibc
import Synchronization

/// A child process that the kernel kills when this process ends, however it ends.
///
/// util-linux's `setpriv` sets the parent-death signal and then becomes the program. Linux sends
/// that signal when the spawning *thread* ends, so each child has a thread that waits for it.
package final class LocalProcess: Sendable {
    private struct State {
        /// 0 until the child runs.
        var id: pid_t = 0
        var spawnError: CInt = 0
        /// Set when the child is reaped. From then on its id may be another process's.
        var status: CInt?
    }

    private let state = Mutex(State())
    private let log: String

    /// Short, because tests start and stop many processes.
    private static let pollMs = 10
    /// How long a child may take to shut down before it is killed.
    private static let stopSeconds = 45

    /// Starts a program.
    ///
    /// - Parameters:
    ///   - command: The program's path and its arguments.
    ///   - log: The file that receives its output and errors; it is emptied first.
    package init(_ command: [String], environment: [String: String], log: String) throws {
        self.log = log
        guard let setpriv = Self.find("setpriv") else {
            throw LocalProcessError(
                "setpriv is not on the PATH", hint: "install util-linux, which provides it")
        }
        let spawned = DispatchSemaphore(value: 0)
        Thread.detachNewThread { [self] in
            let (id, error) = Self.spawn(
                [setpriv, "--pdeathsig", "KILL"] + command, environment: environment, log: log)
            state.withLock { $0 = State(id: id, spawnError: error, status: error == 0 ? nil : -1) }
            spawned.signal()
            if error == 0 { reap(id) }
        }
        spawned.wait()
        let error = state.withLock { $0.spawnError }
        guard error == 0 else {
            throw LocalProcessError(
                "cannot run \(command.first ?? setpriv): \(String(cString: strerror(error)))",
                hint: "check that \(log) is writable")
        }
    }

    /// The path of a program on the `PATH`.
    package static func find(_ name: String) -> String? {
        (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin")
            .split(separator: ":").map { "\($0)/\(name)" }.first { access($0, X_OK) == 0 }
    }

    private static func spawn(
        _ command: [String], environment: [String: String], log: String
    ) -> (id: pid_t, error: CInt) {
        var files = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&files)
        defer { posix_spawn_file_actions_destroy(&files) }
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        let flags = O_WRONLY | O_CREAT | O_TRUNC | O_APPEND
        posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, log, flags, 0o600)
        posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO)
        guard GNUExtensions.addCloseFrom?(&files, 3) == 0 else { return (0, ENOSYS) }

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        for number in [SIGINT, SIGTERM, SIGPIPE] { sigaddset(&signals, number) }
        posix_spawnattr_setsigdefault(&attributes, &signals)
        // A group of its own keeps Ctrl-C from the child, so the parent chooses the stopping order.
        let options = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP
        posix_spawnattr_setflags(&attributes, Int16(options))

        let argv = command.map { strdup($0) }
        let variables = environment.map { strdup("\($0)=\($1)") }
        defer { for text in argv + variables { free(text) } }
        var id: pid_t = 0
        let error = posix_spawn(
            &id, command[0], &files, &attributes, argv + [nil], variables + [nil])
        return (id, error)
    }

    /// Reaps under the lock, so that ``signal(_:)`` never reaches a reused process id.
    private func reap(_ id: pid_t) {
        var information = siginfo_t()
        while waitid(P_PID, id_t(id), &information, WEXITED | WNOWAIT) < 0, errno == EINTR {}
        state.withLock {
            var status: CInt = 0
            waitpid(id, &status, 0)
            $0.status = status
        }
    }

    /// The process id.
    package var id: Int { Int(state.withLock { $0.id }) }

    /// Whether it has not ended; a paused process is running.
    package var isRunning: Bool { state.withLock { $0.status == nil } }

    /// How it ended, such as "exit code 2" or "signal 9"; `nil` while it runs.
    package var ending: String? {
        state.withLock { $0.status }.map {
            $0 & 0x7f == 0 ? "exit code \($0 >> 8 & 0xff)" : "signal \($0 & 0x7f)"
        }
    }

    /// The complete lines that the child has written.
    package var lines: [String] {
        String(decoding: FileManager.default.contents(atPath: log) ?? Data(), as: UTF8.self)
            .split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init)
    }

    /// Waits for the first output line that matches; `nil` if the child ends or time runs out.
    package func line(
        within limit: Duration, where matches: (String) -> Bool
    ) async throws -> String? {
        let deadline = ContinuousClock.now + limit
        while true {
            let wasRunning = isRunning
            if let line = lines.first(where: matches) { return line }
            guard wasRunning, ContinuousClock.now < deadline else { return nil }
            try await Task.sleep(for: .milliseconds(Self.pollMs))
        }
    }

    /// Sends a signal, unless the child has ended.
    package func signal(_ number: CInt) {
        state.withLock { if $0.status == nil { _ = Glibc.kill($0.id, number) } }
    }

    /// Asks the child to shut down and blocks until it has, so it also works in a cancelled task.
    package func stop() { end(by: SIGTERM) }

    /// Kills the child and blocks until it is gone.
    package func kill() { end(by: SIGKILL) }

    private func end(by number: CInt) {
        signal(number)
        signal(SIGCONT)
        let deadline = ContinuousClock.now + .seconds(Self.stopSeconds)
        while isRunning {
            if ContinuousClock.now > deadline { signal(SIGKILL) }
            usleep(useconds_t(Self.pollMs * 1_000))
        }
    }
}

/// Why a process could not be started on this machine.
package struct LocalProcessError: Error, CustomStringConvertible {
    /// What happened.
    package let message: String
    /// What to do about it.
    package let hint: String

    /// Creates an error from a message and a hint.
    package init(_ message: String, hint: String) {
        self.message = message
        self.hint = hint
    }

    /// The message and the hint.
    package var description: String { "\(message); \(hint)" }
}
