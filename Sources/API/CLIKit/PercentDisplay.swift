import Synchronization

/// Shows progress on stderr: in place on a terminal, otherwise one line per change.
package final class PercentDisplay: Sendable {
    private let what: String
    private let isSilent: Bool
    private let isTerminal: Bool
    private let last = Mutex("")

    package init(what: String, isSilent: Bool) {
        self.what = what
        self.isSilent = isSilent
        isTerminal = Output.isErrorTerminal
    }

    package func show(_ percent: String, problem: String? = nil) {
        let text = "\(percent) % \(what)" + (problem.map { ": \($0)" } ?? "")
        let isNew = last.withLock { last in
            defer { last = text }
            return last != text
        }
        guard isNew, !isSilent else { return }
        let line = TerminalText.escaped(text)
        Output.error(isTerminal ? "\r\u{1b}[2K\(line)" : line + "\n")
    }

    /// Takes the line away.
    package func clear() {
        if isTerminal, !isSilent { Output.error("\r\u{1b}[2K") }
    }
}
