import Foundation

/// The time of day of processes that are started with its environment, as the test sets it.
final class SetClock {
    private let folder: TempFolder
    let environment: [String: String]

    init() async throws {
        folder = try TempFolder("clock")
        let library = folder.url("clock.so").path
        let made = try await ChildProcess(
            "/usr/bin/env",
            [
                "clang", "-shared", "-fPIC", "-o", library,
                CairnBinary.repository.appending(path: "Tests/Interop/clock.c").path,
            ]
        ).result(timeoutSeconds: 60)
        guard made.exit == 0 else { throw Network.Problem(description: "no clock: \(made)") }
        environment = ["LD_PRELOAD": library, "CLOCK_FILE": folder.url("ahead").path]
        try folder.write(Data(repeating: 0, count: 8), to: "ahead")
    }

    /// By so many seconds it is ahead of this machine's from now on.
    func set(_ seconds: Int64) throws {
        // In place: the process has the file in its memory.
        let file = try FileHandle(forUpdating: folder.url("ahead"))
        defer { try? file.close() }
        try file.write(contentsOf: withUnsafeBytes(of: seconds) { Data($0) })
    }

    /// Runs a command against a server as its administrator, by this clock.
    func run(_ arguments: [String], at server: RunningServer) async throws -> CommandResult {
        try await CairnBinary.run(
            arguments, environment: server.environment.merging(environment) { $1 })
    }
}
