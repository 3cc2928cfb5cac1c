import CairnKit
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
    let pollMs = 100
    let pollsMax = 600
    for _ in 0..<pollsMax {
        let began = ContinuousClock.now
        if try await isDone() { return }
        // A slow poll competes with the work that it waits for.
        try await Task.sleep(for: max(.milliseconds(pollMs), began.duration(to: .now)))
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
        guard !isFinished(name) else { return }
        do {
            try await retryingWhileUnavailable(work)
            try FileManager.default.createDirectory(
                atPath: finishedSteps, withIntermediateDirectories: true)
            try FileWriting.write([], to: "\(finishedSteps)/\(name)")
        } catch {
            try Task.checkCancellation()
            let cause = CommandFailure(error).message
            Output.error(
                TerminalText.escaped("warning: step \(name) waits for the next start: \(cause)")
                    + "\n")
        }
    }

    func isFinished(_ step: String) -> Bool {
        FileManager.default.fileExists(atPath: "\(finishedSteps)/\(step)")
    }

    /// On a busy machine, a member can miss the few seconds that another waits for its answer.
    private func retryingWhileUnavailable(_ work: () async throws -> Void) async throws {
        let retriesMax = 8
        let pauseMs = 500
        for _ in 0..<retriesMax {
            do {
                return try await work()
            } catch let error where CommandFailure(error).message.contains("(503)") {
                try await Task.sleep(for: .milliseconds(pauseMs))
            }
        }
        try await work()
    }

    /// Runs a command at a person's member with their wallet, and returns its output.
    @discardableResult
    func run(_ arguments: [String], as user: DemoUser) async throws -> String {
        try await DemoProcess.run(
            arguments + ["--server", url(user.member), "--wallet", wallet(user)], in: folder)
    }

    /// Runs a command at a member as its administrator, and returns its output.
    @discardableResult
    func run(_ arguments: [String], at member: DemoMember) async throws -> String {
        try await DemoProcess.run(
            arguments + ["--server", url(member), "--wallet", wallet(member)], in: folder)
    }
}
