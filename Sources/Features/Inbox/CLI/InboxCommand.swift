import ArgumentParser
import CLIKit
import CairnClient
import FHIR
import FeatureKit
import NodeSupport

/// `cairn inbox`
struct InboxCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "inbox",
        abstract: "List your pending tasks and recent notifications.",
        discussion: """
            Patients see reads, writes and shares of their records. Staff see results of their \
            orders and patients sent by other members. Everyone sees changes to their own keys \
            and roles, and the release requests and break-glass accesses that concern them.

            """ + CommandStatus.discussion(examples: "  cairn inbox --days 7"))

    @Option(help: "Number of days to show, 1 to 365.")
    var days: UInt64 = 30

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        guard (1...365).contains(days) else {
            throw ValidationError("--days must be from 1 to 365")
        }
    }

    func run() async throws {
        let sinceMs = WallClock.nowMs() - days * 86_400_000
        try await server.list(
            "notices", at: "/api/v1/inbox?since=\(sinceMs)", output, nothing: "nothing",
            InboxCommand.line)
    }

    @Sendable private static func line(_ notice: JSONView) -> String {
        let atMs = notice["atMs"]?.numberText.flatMap { Int64($0) } ?? 0
        let (kind, about) = (notice["kind"]?.string ?? "", notice["about"]?.string ?? "")
        let known = Installation.current.all((any NoticeKindProvider.Type).self).flatMap {
            $0.noticeKinds
        }
        let said = known.first { $0.rawValue == kind }?.line(about) ?? "\(kind) \(about)"
        return "\(FHIRTime.minute(atMs))  \(said)"
    }
}
