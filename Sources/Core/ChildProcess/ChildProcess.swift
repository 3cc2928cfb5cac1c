import Glibc
import NIOPosix

/// Runs a program that reads untrusted bytes, with limits on its memory, time and output.
///
/// Its standard streams are files in memory, so it can seek in them and nothing reaches a disk. It
/// inherits no other descriptor and none of the node's environment, and runs in the `Sandbox`.
/// Coreutils' `timeout` and util-linux's `prlimit` apply the limits.
package enum ChildProcess {
    /// What the program may use.
    package struct Limits: Sendable {
        let memoryBytes, seconds, outputBytes: Int

        /// Memory counts the whole address space, libraries included.
        package init(memoryBytes: Int, seconds: Int, outputBytes: Int) {
            self.memoryBytes = memoryBytes
            self.seconds = seconds
            self.outputBytes = outputBytes
        }
    }

    /// What a program left when it exited.
    package struct Result: Sendable {
        package let status: Int32
        package let output: [UInt8]
        /// The start of its standard error. It can quote the input, so it must not be logged.
        package let errors: String
    }

    /// Why there is no result.
    package enum Failure: Error, Equatable {
        case notInstalled, timedOut, outputTooLarge
        /// It was killed by a signal, for example when it ran out of memory, or could not start.
        case crashed
    }

    /// The input, for a program that needs a path.
    package static let inputPath = "/proc/self/fd/0"
    /// The output, for a program that needs a path.
    package static let outputPath = "/proc/self/fd/1"

    private static let errorBytesMax = 16 << 10
    /// Where programs are looked for.
    package static let searchPath = "/usr/local/bin:/usr/bin:/bin"
    private static let environment = ["PATH=\(searchPath)", "LC_ALL=C.UTF-8"]
    /// Bounds the memory of all children together. Further calls wait.
    private static let pool = {
        let pool = NIOThreadPool(numberOfThreads: 4)
        pool.start()
        return pool
    }()

    /// Runs a program from the system's directories, and waits until it exits.
    package static func run(
        _ program: String, _ arguments: [String], input: [UInt8], limits: Limits
    ) async throws -> Result {
        let command =
            [
                "/usr/bin/timeout", "--signal=KILL", "--foreground", "\(limits.seconds)", "prlimit",
                "--as=\(limits.memoryBytes)", "--fsize=\(limits.outputBytes)", "--core=0", "--",
                program,
            ] + arguments
        return try await pool.runIfActive {
            let streams = try (0..<3).map { _ in try MemoryFile() }
            try streams[0].fill(with: input)
            let began = ContinuousClock.now
            let status = try wait(for: try spawn(command, streams))
            switch status {
            case 0..<124: break
            case 127: throw Failure.notInstalled
            case 128 + SIGXFSZ: throw Failure.outputTooLarge
            default:
                throw began.duration(to: .now) >= .seconds(limits.seconds)
                    ? Failure.timedOut : Failure.crashed
            }
            return Result(
                status: status, output: streams[1].bytes(atMost: limits.outputBytes),
                errors: String(decoding: streams[2].bytes(atMost: errorBytesMax), as: UTF8.self))
        }
    }

    private static func spawn(_ command: [String], _ streams: [MemoryFile]) throws -> pid_t {
        let (id, code) = Spawn.confined.start(command, environment: environment) { files in
            for (number, stream) in zip(Int32(0)..., streams) {
                posix_spawn_file_actions_adddup2(&files, stream.descriptor, number)
            }
        }
        guard code == 0 else { throw code == ENOENT ? Failure.notInstalled : Failure.crashed }
        return id
    }

    /// The exit status as a shell reports it: 128 plus the number of a fatal signal.
    private static func wait(for id: pid_t) throws -> Int32 {
        var status: Int32 = 0
        while waitpid(id, &status, 0) < 0 {
            guard errno == EINTR else { throw Failure.crashed }
        }
        return status & 0x7f == 0 ? status >> 8 & 0xff : 128 + status & 0x7f
    }
}
