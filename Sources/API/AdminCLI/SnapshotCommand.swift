import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import FeatureKit
import LedgerCore
import LedgerRuntime
import NIOCore
import NodeSupport
import Replication

/// `cairn snapshot`
struct SnapshotCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Export and verify snapshots of a ledger's state.",
        examples: """
              cairn snapshot export --out main.snapshot
              cairn snapshot verify main.snapshot --trust genesis.cairn
              cairn serve --member Clinic --join URL#INVITATION --snapshot main.snapshot
            """,
        subcommands: [SnapshotExportCommand.self, SnapshotVerifyCommand.self])
}

struct SnapshotExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "snapshot export", "Write a snapshot of a node's ledger to a file.",
        discussion: """
            The node keeps running during the export. The file contains headers, the last few \
            minutes of blocks, members, people, record ids and versions, and the keyed hashes of \
            reservations, but no record content or secret keys. --data exports from a stopped \
            node's data directory, provided that its member's signature alone is a quorum.

            """, examples: "--out main.snapshot", "--data ./data --out main.snapshot")

    @Option(help: "The file to write; it must not exist.") var out: String
    @Option(help: "The data directory of a stopped node, instead of a server.") var data: String?
    @OptionGroup var channel: CLIKit.ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let file = try FileStreaming(out)
        if let data {
            try await SnapshotExportCommand.offline(data, to: file)
        } else {
            let target = channel.target("snapshot")
            try await server.withClient { client, _ in
                try await client.download(ClientRequest(.get, target)) { piece in
                    try file.write([UInt8](buffer: piece))
                }
            }
        }
        try file.finish()
        // Read the file back to detect a truncated download.
        let summary: SnapshotWalk.Summary
        do {
            var walk = try SnapshotWalk(
                read: try SnapshotSource(out).read, visitor: SnapshotWalk.Visitor())
            summary = try walk.run()
        } catch let refusal as SnapshotRefusal {
            throw CommandFailure(refusal)
        }
        SnapshotOutput.tell(summary, [("file", out)], output)
    }

    private static func offline(_ data: String, to file: FileStreaming) async throws {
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
                _ = try await node.snapshots.prepare().run { try file.write($0) }
            } catch {
                try node.close()
                throw error
            }
            try node.close()
        } catch let error as NodeError {
            throw CommandFailure(
                error.code == .conflict ? .usage : .checkFailed, error.code.rawValue,
                error.message, hint: error.hint ?? "")
        }
    }
}

struct SnapshotVerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "snapshot verify", "Verify an entire snapshot offline.",
        discussion: """
            The trust file is the network's genesis file or a list of members' checkpoint keys \
            (one per line). Obtain it independently of the snapshot. With --checkpoint, the \
            snapshot's log must extend a known checkpoint, such as a signed note saved earlier \
            from `cairn head --json`.

            """, examples: "main.snapshot --trust genesis.cairn",
        "a.snapshot --trust keys.txt --checkpoint last.note")

    @Argument(help: "The snapshot file.") var file: String
    @Option(help: "The genesis file, or a file of checkpoint keys.") var trust: String
    @Option(help: "A file with a known checkpoint (a signed note).") var checkpoint: String?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let report = try SnapshotChecking.check(
            file, trust: try SnapshotChecking.trust(trust),
            known: try checkpoint.map(SnapshotChecking.checkpoint))
        SnapshotOutput.tell(
            report.summary,
            [("cosigned", report.cosigned), ("membership", "\(report.membership) replayed")], output
        )
    }
}

/// What a snapshot says, for a person or a script.
enum SnapshotOutput {
    static func tell(
        _ summary: SnapshotWalk.Summary, _ more: [(String, String)], _ output: OutputOptions
    ) {
        let manifest = summary.manifest
        let texts =
            [
                ("network", "\(manifest.genesis.digest)"), ("channel", manifest.channel),
                ("hash", "\(summary.hash)"), ("stateRoot", "\(summary.stateRoot)"),
            ] + more
        let numbers = [
            ("height", manifest.height), ("stateHeight", manifest.stateHeight),
            ("firstBody", manifest.firstBody), ("leaves", summary.leaves),
            ("transactions", summary.transactions), ("entries", summary.entries),
        ]
        guard output.json else {
            for (name, value) in texts { Output.line("\(name) \(value)") }
            for (name, value) in numbers { Output.line("\(name) \(value)") }
            return Output.line("the snapshot is valid")
        }
        var report = JSONObject(["holds": true])
        report.add(contentsOf: .report(pairs: texts))
        report.add(contentsOf: .report(pairs: numbers))
        Output.json(report.bytes)
    }
}
