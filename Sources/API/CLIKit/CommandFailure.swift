import ArgumentParser
import ClientKit
import FHIR
import Identity
package import NodeSupport

/// Why a command did not do its work: what a person reads, and what a script branches on.
package struct CommandFailure: Error, Sendable, Hashable {
    package let exit: CommandStatus
    /// A stable code.
    package let code: String
    package let message: String
    package let hint: String

    package init(_ exit: CommandStatus, _ code: String, _ message: String, hint: String) {
        self.exit = exit
        self.code = code
        self.message = message
        self.hint = hint
    }

    package static func usage(_ message: String, hint: String) -> CommandFailure {
        CommandFailure(.usage, "usage", message, hint: hint)
    }

    /// Converts any error of the lower layers to a command failure.
    package init(_ error: any Error) {
        switch error {
        case let error as CommandFailure: self = error
        case let error as ClientError:
            self.init(
                CommandFailure.exit(error), error.code, error.message, hint: error.hint)
        case let error as KeyFileError:
            self.init(
                .usage, error.code.rawValue, "\(error.path): \(error.message)", hint: error.hint)
        case let error as EnvelopeFault: self.init(error)
        case let error as ProofRefusal:
            self.init(
                .checkFailed, error.reason.rawValue, "the proof is not valid: \(error.message)",
                hint: CommandFailure.hint(error.reason))
        case let error as JSONError:
            self.init(
                .server, "unexpected-answer", error.description,
                hint: "check that the address points to a Cairn server")
        case is CancellationError:
            self.init(.server, "interrupted", "interrupted", hint: "run it again")
        default:
            self.init(
                .server, "internal", "an unexpected error occurred",
                hint: "try again; if the error persists, report it with the command line")
        }
    }

    private static func hint(_ reason: ProofRefusal.Reason) -> String {
        switch reason {
        case .consistencyMissing:
            "request the proof again with `cairn proof --since` and the same checkpoint"
        case .witnessMissing:
            """
            request a proof from a node started with this witness (`cairn serve --witness`); if \
            that also lacks the cosignature, ask the witness which log it follows
            """
        case .checkpointNotTrusted:
            """
            if members have rotated their checkpoint keys, get the new keys from them; otherwise \
            do not rely on the proof
            """
        case .forked, .rolledBack:
            """
            keep the checkpoint and the proof as evidence against whoever signed both, and compare \
            with another member's node
            """
        default: "do not rely on the proof; request a new one, and check the trust file"
        }
    }

    private static func exit(_ error: ClientError) -> CommandStatus {
        switch error {
        case .unreachable, .server, .unexpected: .server
        case .refused, .notFound, .follows: .refused
        case .file: .usage
        }
    }

    /// What goes to stderr: an object for `--json`, else two lines.
    package func text(asJSON: Bool) -> String {
        guard asJSON else {
            let error = "error: \(TerminalText.escaped(message))\n"
            return hint.isEmpty ? error : error + "hint: \(TerminalText.escaped(hint))\n"
        }
        let error = JSONObject.report(["code": code, "message": message, "hint": hint])
        let bytes = JSONObject(["error": error]).bytes
        return String(decoding: TerminalText.json(bytes), as: UTF8.self) + "\n"
    }
}

/// Ends a command with a status, without printing an error.
package struct QuietExit: Error {
    package let status: CommandStatus

    package init(status: CommandStatus) {
        self.status = status
    }

}

extension CommandFailure {
    /// Runs `body`, converting a `NodeError` as the backup commands do.
    package static func telling<Result>(_ body: () throws -> Result) throws -> Result {
        do { return try body() } catch let error as NodeError {
            throw CommandFailure(backup: error)
        }
    }
}

extension CommandFailure {
    /// Converts a backup or restore error: damage is a failed check, anything else a usage error.
    package init(backup error: NodeError) {
        self.init(
            error.code == .damaged ? .checkFailed : .usage, error.code.rawValue, error.message,
            hint: error.hint ?? "")
    }
}
