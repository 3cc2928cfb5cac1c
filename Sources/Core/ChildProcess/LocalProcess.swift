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
        var isTerminating = false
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
    ///   - sharesGroup: Whether it stays in this process's group instead, and ends only when it or
    ///     the group gets a signal. Otherwise Ctrl-C does not reach it, so that the parent chooses
    ///     the stopping order.
    package init(
        _ command: [String], environment: [String: String], log: String, sharesGroup: Bool = false
    ) throws {
        self.log = log
        let whole = try sharesGroup ? command : [Self.setpriv(), "--pdeathsig", "KILL"] + command
        let spawn: Spawn = sharesGroup ? .sameGroup : .ownGroup
        let variables = environment.map { "\($0)=\($1)" }
        let spawned = DispatchSemaphore(value: 0)
        Thread.detachNewThread { [self] in
            let (id, error) = spawn.start(whole, environment: variables) { files in
                posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
                // Private: the output can contain an invitation or a login link.
                let flags = O_WRONLY | O_CREAT | O_TRUNC | O_APPEND
                posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, log, flags, 0o600)
                posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO)
            }
            state.withLock { $0 = State(id: id, spawnError: error, status: error == 0 ? nil : -1) }
            spawned.signal()
            if error == 0 { reap(id) }
        }
        spawned.wait()
        let error = state.withLock { $0.spawnError }
        guard error == 0 else {
            throw LocalProcessError(
                "cannot run \(command.first ?? whole[0]): \(String(cString: strerror(error)))",
                hint: "check that \(log) is writable")
        }
    }

    private static func setpriv() throws -> String {
        if let path = find("setpriv") { return path }
        throw LocalProcessError(
            "setpriv is not on the PATH", hint: "install util-linux, which provides it")
    }

    /// The path of a program on the `PATH`.
    package static func find(_ name: String) -> String? {
        (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin")
            .split(separator: ":").map { "\($0)/\(name)" }.first { access($0, X_OK) == 0 }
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
    package var isRunning: Bool { status == nil }

    /// The status from `waitpid`; `nil` while it runs.
    package var status: CInt? { state.withLock { $0.status } }

    /// How it ended, such as "exit code 2" or "signal 9"; `nil` while it runs.
    package var ending: String? {
        status.map {
            $0 & 0x7f == 0 ? "exit code \($0 >> 8 & 0xff)" : "signal \($0 & 0x7f)"
        }
    }

    /// Everything that the child has written.
    package var output: String {
        String(decoding: FileManager.default.contents(atPath: log) ?? Data(), as: UTF8.self)
    }

    /// The complete lines that the child has written.
    package var lines: [String] {
        output.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init)
    }

    /// Waits for the first output line that matches; `nil` if the child ends or time runs out.
    package func line(
        within limit: Duration?, where matches: (String) -> Bool
    ) async throws -> String? {
        let deadline = limit.map { ContinuousClock.now + $0 }
        while true {
            let wasRunning = isRunning
            if let line = lines.first(where: matches) { return line }
            guard wasRunning, deadline.map({ ContinuousClock.now < $0 }) ?? true else { return nil }
            try await Task.sleep(for: .milliseconds(Self.pollMs))
        }
    }

    /// Sends a signal, unless the child has ended.
    package func signal(_ number: CInt) {
        state.withLock { if $0.status == nil { _ = Glibc.kill($0.id, number) } }
    }

    /// Asks the child to shut down, unless it was asked before.
    package func terminate() {
        let wasAsked = state.withLock { state in
            defer { state.isTerminating = true }
            return state.isTerminating
        }
        if !wasAsked { signal(SIGTERM) }
    }

    /// Asks the child to shut down and blocks until it has, so it also works in a cancelled task.
    package func stop() {
        terminate()
        waitForEnd()
    }

    /// Kills the child and blocks until it is gone.
    package func kill() {
        signal(SIGKILL)
        waitForEnd()
    }

    private func waitForEnd() {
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
