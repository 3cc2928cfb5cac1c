package import CairnKit

/// How far reindexing is, for administrators and the log.
package struct ReindexStatus: Sendable {
    /// Of the job that is furthest behind; `nil` where there is none.
    package let percent: Int?
    /// Records that cannot be read at the moment. The jobs for their types wait for them.
    package let waitingRecords: Int
    /// Records whose content is gone. Only their earlier entries find them.
    package let lostRecords: Int
    /// Why no progress is made at all.
    package let problem: String?
    fileprivate let snapshot: ReindexSnapshot

    /// As a Parameters resource.
    var parameters: JSONObject {
        let state = snapshot.state
        let active = state.custom.map { parameter in
            let job = state.job(for: parameter)
            return Self.searchParameter(
                parameter.code, parameter.base, job == nil ? "active" : "indexing",
                .parameter("percent", "valueInteger", job?.percent))
        }
        let inactive = snapshot.inactive.map {
            Self.searchParameter(
                $0.code, $0.base, "inactive", .parameter("reason", "valueString", $0.reason))
        }
        let summary: [JSONObject?] = [
            .parameter("status", "valueCode", percent == nil ? "completed" : "in-progress"),
            .parameter("percent", "valueInteger", percent ?? 100),
            .parameter("waitingRecords", "valueInteger", waitingRecords),
            .parameter("lostRecords", "valueInteger", lostRecords),
            .parameter("problem", "valueString", problem),
        ]
        return .parameters(summary + active + inactive)
    }

    private static func searchParameter(
        _ code: String, _ base: [String], _ status: String, _ detail: JSONObject?
    ) -> JSONObject? {
        var parts = [JSONObject.parameter("code", "valueCode", code)]
        parts += base.map { .parameter("base", "valueCode", $0) }
        parts += [.parameter("status", "valueCode", status), detail]
        return .parameter("searchParameter", parts: parts)
    }
}

extension CairnNode {
    /// The state of reindexing now.
    package var reindexStatus: ReindexStatus {
        get throws {
            let snapshot = records.index.reindexing
            return ReindexStatus(
                percent: snapshot.state.jobs.map(\.percent).min(),
                waitingRecords: try records.index.count(marked: .waiting),
                lostRecords: try records.index.count(marked: .lost),
                problem: services[Reindexer.self].problem, snapshot: snapshot)
        }
    }
}
