import CLIKit
import FoundationEssentials

/// Runs `work` for all items at once, and stops the others at the first error.
func concurrently<Item: Sendable>(
    _ items: [Item], _ work: @escaping @Sendable (Item) async throws -> Void
) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
        for item in items { group.addTask { try await work(item) } }
        for try await _ in group {}
    }
}

/// Waits for something that another member's node does in a second or two. The limit counts polls
/// instead of time, so it grows on a busy machine.
///
/// - Parameter failure: The error message if it does not happen.
func waitUntil(_ failure: String, log: String, _ isDone: () async throws -> Bool) async throws {
    let (pollMs, pollsMax) = (100, 600)
    for _ in 0..<pollsMax {
        if try await isDone() { return }
        try await Task.sleep(for: .milliseconds(pollMs))
    }
    throw CommandFailure(.server, "cannot-start", failure, hint: "see \(log)")
}

extension DemoLayout {
    /// Runs one step of the setup.
    ///
    /// A finished step leaves a file and never runs again, so a restart does not undo what the user
    /// did. A step that was interrupted runs again, and must first look for what it has done. One
    /// that fails does not stop the demo: in a folder from an earlier version, the user may have
    /// removed what it builds on.
    func step(_ name: String, _ work: () async throws -> Void) async throws {
        let mark = "\(finishedSteps)/\(name)"
        guard !FileManager.default.fileExists(atPath: mark) else { return }
        do {
            try await work()
            try FileManager.default.createDirectory(
                atPath: finishedSteps, withIntermediateDirectories: true)
            try FileWriting.write([], to: mark)
        } catch {
            try Task.checkCancellation()
            let cause = CommandFailure(error).message
            Output.error(
                TerminalText.escaped("warning: step \(name) waits for the next start: \(cause)")
                    + "\n")
        }
    }

    /// Runs a command at a person's member with their wallet, and returns its output.
    @discardableResult
    func run(_ arguments: [String], as user: DemoUser) async throws -> String {
        try await DemoProcess.run(
            arguments + ["--server", url(user.member), "--wallet", wallet(user)], in: folder)
    }
}
