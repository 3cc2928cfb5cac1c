import ArgumentParser
import CLIKit
import ClientKit
import FeatureKit
import LedgerCore
import LedgerRuntime
import NIOCore
import NodeSupport
import Replication
import Synchronization

struct AuditCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "audit", "Audit a ledger: compare two states, or verify an erasure certificate.",
        examples: "diff last-year.note head --trust genesis.cairn", "diff 0 120 --data ./data",
        "erasure 41.cert --trust genesis.cairn",
        subcommands: [AuditDiffCommand.self, AuditErasureCommand.self])
}

struct AuditDiffCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "audit diff", "Show what was accepted and refused between two checkpoints of a log.",
        discussion: """
            FROM and TO are checkpoint files (signed notes, as `cairn head` shows them), block \
            heights, or `head` for the latest checkpoint. The node is not trusted: the newer root \
            is recomputed from the older log and every transaction in between, and must match the \
            newer checkpoint. If it does not, or if the log has shrunk, the command reports this \
            and exits with 1. With --trust, a quorum of the members, or of the keys in the file, \
            must have signed the newer checkpoint, and also the older one if it is given as a \
            file.

            """, examples: "last-year.note head --trust genesis.cairn", "0 head --json",
        "last-year.note head --data ./data")

    @Argument(help: "The older state: a checkpoint file or a height.") var from: String
    @Argument(help: "The newer state: a checkpoint file, a height or head.") var to: String

    @Option(
        help: """
            The genesis file, or a file of checkpoint keys from `cairn network keys`. With a \
            genesis file, members and their keys are read from the log's commands without checking \
            who signed them, so forged blocks could remove members or replace their keys. Use a \
            key file to rule that out.
            """)
    var trust: String?

    @Option(help: "The data directory of a stopped node, instead of a server.") var data: String?
    @OptionGroup var channel: CLIKit.ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard from != "head" else {
            throw ValidationError("FROM must be a checkpoint file or a height")
        }
    }

    func run() async throws {
        let older = try AuditPlace(from)
        let newer = try AuditPlace(to)
        let work = AuditWork(
            known: AuditDiff.Known(
                from: older.checkpoint, to: newer.checkpoint,
                trust: try trust.map(SnapshotChecking.trust)))
        if let data {
            try await AuditDiffCommand.offline(data, older, newer, work)
        } else {
            let target = channel.target("audit") + "?" + older.query("from") + newer.query("&to")
            do {
                try await server.withClient { client, _ in
                    try await client.download(ClientRequest(.get, target)) { piece in
                        try work.add([UInt8](buffer: piece))
                    }
                }
            } catch ClientError.refused(409, let answer) {
                throw AuditDiffCommand.contradicted(answer.code, answer.message)
            }
        }
        AuditOutput.tell(try work.finish(), output)
    }

    private static func offline(
        _ data: String, _ older: AuditPlace, _ newer: AuditPlace, _ work: AuditWork
    ) async throws {
        do {
            guard FileSystem.exists(DataDirectory(data).genesis) else {
                throw NodeError(
                    .notFound, "\(data) contains no network",
                    hint: "specify a node's data directory with --data")
            }
            let node = try await CairnNode.open(
                NodeConfiguration(directory: .ofNode(data)), features: Installation.current,
                clock: WallClock.nowMs)
            do {
                try await node.audit.range(from: older.place, to: newer.place).run {
                    try work.add($0)
                }
            } catch {
                try node.close()
                guard let error = error as? NodeError,
                    [.conflict, .rolledBack].contains(error.code)
                else { throw error }
                throw contradicted(error.code.rawValue, error.message)
            }
            try node.close()
        } catch let error as NodeError {
            throw CommandFailure(
                error.code == .damaged ? .checkFailed : .usage, error.code.rawValue, error.message,
                hint: error.hint ?? "")
        }
    }

    /// The failure for a log that contradicts a given checkpoint. An audit between heights never
    /// fails this way.
    private static func contradicted(_ code: String, _ message: String) -> CommandFailure {
        let reason: AuditRefusal.Reason =
            code == NodeError.Code.rolledBack.rawValue ? .rolledBack : .fork
        return CommandFailure(
            .checkFailed, reason.rawValue, message,
            hint: """
                keep the checkpoint as evidence against this log, and compare with another \
                member's node
                """)
    }
}

/// FROM or TO on the command line.
struct AuditPlace {
    let place: AuditSource.Place
    let checkpoint: Checkpoint?

    init(_ text: String) throws {
        if text == "head" {
            place = .newest
            checkpoint = nil
        } else if let height = UInt64(text), String(height) == text {
            place = .height(height)
            checkpoint = nil
        } else {
            let read = try SnapshotChecking.checkpoint(text)
            place = .size(read.size)
            checkpoint = read
        }
    }

    /// This position as a query parameter; empty for the newest.
    func query(_ name: String) -> String {
        switch place {
        case .newest: ""
        case .height(let height): "\(name)=\(height)"
        case .size(let size): "\(name)Size=\(size)"
        }
    }
}

/// Parses and checks the node's response as it streams in.
final class AuditWork: Sendable {
    private let known: AuditDiff.Known
    private let state: Mutex<State>

    private struct State {
        var frames = FrameReader(bytesMax: AuditDiff.messageBytesMax)
        var diff: AuditDiff?
    }

    init(known: AuditDiff.Known) {
        self.known = known
        state = Mutex(State())
    }

    func add(_ bytes: [UInt8]) throws {
        try state.withLock { state in
            do {
                for message in try state.frames.add(bytes) {
                    if state.diff == nil {
                        state.diff = try AuditDiff(head: message, known: known)
                    } else {
                        try state.diff?.add(message)
                    }
                }
            } catch let refusal as AuditRefusal {
                throw CommandFailure(refusal)
            }
        }
    }

    func finish() throws -> AuditReport {
        try state.withLock { state in
            guard var diff = state.diff else {
                throw ClientError.unexpected(what: "it contains no log states")
            }
            do {
                return try diff.finish()
            } catch let refusal as AuditRefusal {
                throw CommandFailure(refusal)
            }
        }
    }
}

extension CommandFailure {
    init(_ refusal: AuditRefusal) {
        self.init(
            .checkFailed, refusal.reason.rawValue,
            "the consistency check failed: \(refusal.message)",
            hint: "keep both checkpoints; compare with another member's node")
    }
}
