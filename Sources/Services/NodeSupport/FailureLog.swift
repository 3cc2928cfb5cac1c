import Synchronization

/// Failures that no caller can be told of, on their way to the server's log: those of background
/// work, and of reads for which there is a safe fallback.
package enum FailureLog {
    /// What failed, and why, without patient data.
    package struct Entry: Hashable, Sendable {
        /// Such as "renewing a key".
        package let what: String
        /// The error's `loggedReason`.
        package let why: String
    }

    /// Between two equal entries.
    private static let pause = Duration.seconds(600)
    /// Distinct entries within one pause.
    private static let entriesMax = 256

    /// The entries that wait to be logged.
    package final class Buffer: Sendable {
        fileprivate let state = Mutex(
            (new: [Entry](), mutedUntil: [Entry: ContinuousClock.Instant]()))

        /// An empty one.
        package init() {}
    }

    /// One for the process, which any of its servers empties, unless a task binds its own.
    @TaskLocal package static var buffer = Buffer()

    /// Logs a failure, unless it is the cancellation of a task.
    package static func note(_ what: StaticString, _ error: any Error) {
        guard !Task.isCancelled, !(error is CancellationError) else { return }
        let entry = Entry(what: "\(what)", why: error.loggedReason)
        buffer.state.withLock { state in
            guard state.mutedUntil[entry] == nil, state.mutedUntil.count < entriesMax else {
                return
            }
            state.mutedUntil[entry] = .now + pause
            state.new.append(entry)
        }
    }

    /// Like `try?`, but logs the failure.
    @discardableResult
    package static func attempt<Value>(_ what: StaticString, _ body: () throws -> Value?) -> Value?
    {
        do { return try body() } catch { note(what, error) }
        return nil
    }

    /// Like `try? await`, but logs the failure.
    @discardableResult
    package static func attempt<Value>(_ what: StaticString, _ body: () async throws -> Value?)
        async -> Value?
    {
        do { return try await body() } catch { note(what, error) }
        return nil
    }

    /// The entries since the last call.
    package static func take() -> [Entry] {
        buffer.state.withLock { state in
            state.mutedUntil = state.mutedUntil.filter { $0.value > .now }
            defer { state.new = [] }
            return state.new
        }
    }
}
