import CairnKit
import Glibc
import ServiceLifecycle

/// Ends, and so shuts the server down, when the node has to be opened again to follow its member's
/// primary.
final class ProcessRestart: Service {
    private let role: any NodeRole
    private let isDue = Atomic(false)

    init(_ role: any NodeRole) { self.role = role }

    func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            await role.waitForRestart()
            isDue.store(!Task.isCancelled, ordering: .releasing)
        }
    }

    /// Starts this program again in the same process, so that a supervisor sees no exit.
    func carryOutIfDue() throws {
        guard isDue.load(ordering: .acquiring) else { return }
        var mask = sigset_t()
        sigemptyset(&mask)
        pthread_sigmask(SIG_SETMASK, &mask, nil)
        let arguments = CommandLine.arguments.map { strdup($0) } + [nil]
        // By its name where that still exists: the process is called after it.
        if let path = realpath("/proc/self/exe", nil) { execv(path, arguments) }
        execv("/proc/self/exe", arguments)
        throw CommandFailure(
            .server, "cannot-restart",
            "the node cannot restart itself: \(String(cString: strerror(errno)))",
            hint: "start it again; it rejoins as a replica")
    }
}
