import CSandbox
import Glibc

/// The ways to start a child with `posix_spawn`. Foundation's `Process` would pass on the calling
/// thread's blocked signals, and always gives the child a process group of its own.
enum Spawn {
    /// In the `Sandbox`.
    case confined
    /// In a process group of its own, which Ctrl-C does not reach.
    case ownGroup
    /// In this process's group.
    case sameGroup

    /// Starts a program that inherits no descriptor but its standard streams.
    ///
    /// - Parameter streams: Adds the actions that open those.
    /// - Returns: The child's id, or an `errno` other than 0.
    func start(
        _ command: [String], environment: [String],
        streams: (inout posix_spawn_file_actions_t) -> Void
    ) -> (id: pid_t, error: CInt) {
        var files = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&files)
        defer { posix_spawn_file_actions_destroy(&files) }
        streams(&files)
        guard GNUExtensions.addCloseFrom?(&files, 3) == 0 else { return (0, ENOSYS) }

        // This process blocks and ignores signals that the child must get.
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        for number in [SIGINT, SIGTERM, SIGPIPE] { sigaddset(&signals, number) }
        if self == .confined { sigfillset(&signals) }
        posix_spawnattr_setsigdefault(&attributes, &signals)
        var flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF
        if self == .ownGroup { flags |= POSIX_SPAWN_SETPGROUP }
        posix_spawnattr_setflags(&attributes, Int16(flags))

        let argv = command.map { strdup($0) }
        let variables = environment.map { strdup($0) }
        let readable = Sandbox.readable.map { strdup($0) }
        defer { for text in argv + variables + readable { free(text) } }
        var id: pid_t = 0
        let error: CInt
        if self == .confined {
            error = cairn_spawn_confined(
                &id, &files, &attributes, argv + [nil], variables + [nil], readable + [nil])
        } else {
            error = posix_spawn(
                &id, command[0], &files, &attributes, argv + [nil], variables + [nil])
        }
        return (id, error)
    }
}
