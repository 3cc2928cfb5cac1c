import CairnKit

struct InboxCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "inbox", "List your pending tasks and recent notifications.",
        discussion: """
            Patients see reads, writes and shares of their records. Staff see results of their \
            orders and patients sent by other members. Everyone sees changes to their own keys \
            and roles, and the release requests and break-glass accesses that concern them.

            """, examples: "--days 7")

    @Option(help: "Number of days to show, 1 to 365.") var days: UInt64 = 30

    func validate() throws {
        guard (1...365).contains(days) else {
            throw ValidationError("--days must be from 1 to 365")
        }
    }

    func call() throws -> PrintedCall {
        let sinceMs = WallClock.nowMs() - Duration.days(days).ms
        let call = try NoticeList.route.call(query: ["since": "\(sinceMs)"])
        return call.printing(nothing: "nothing") { $0.notices.map(Self.line) }
    }

    private static func line(_ notice: NoticeList.Item) -> String {
        let kind = notice.kind
        let about = notice.about
        let known = Installation.current.all((any NoticeKindProvider.Type).self).flatMap {
            $0.noticeKinds
        }
        let said = known.first { $0.rawValue == kind }?.line(about) ?? "\(kind) \(about)"
        return "\(FHIRTime.minute(Int64(clamping: notice.atMs)))  \(said)"
    }
}
