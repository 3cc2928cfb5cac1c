import AccessPolicy
import FeatureKit
import HTTPKit
import NodeSupport

/// The response of GET /api/v1/inbox.
struct NoticeList: Codable {
    struct Item: Codable {
        let kind: String
        let atMs: UInt64
        let about: String
    }

    static let route = Route<NoBody, NoticeList>(.get, "/api/v1/inbox")

    let notices: [Item]
}

/// Answers one request for the caller's notices.
struct InboxHandler: RouteHandler {
    let context: RouteContext

    /// What happened lately that concerns the caller.
    func list() async throws -> NoticeList {
        let since = try parameters.value("since").map { text in
            guard let since = UInt64(text) else {
                throw NodeError(.badRequest, "since must be a time in milliseconds since 1970")
            }
            return since
        }
        return NoticeList(
            notices: try await reader.notices(sinceMs: since).map {
                NoticeList.Item(kind: $0.kind.rawValue, atMs: $0.atMs, about: $0.about)
            })
    }
}
