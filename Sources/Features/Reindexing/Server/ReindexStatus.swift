import FHIR
import FHIRAPI
package import FeatureKit
import NodeSupport
import RecordStore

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
                Self.part("percent", "valueInteger", job?.percent))
        }
        let inactive = snapshot.inactive.map {
            Self.searchParameter(
                $0.code, $0.base, "inactive", Self.part("reason", "valueString", $0.reason))
        }
        let summary = [
            Self.part("status", "valueCode", percent == nil ? "completed" : "in-progress"),
            Self.part("percent", "valueInteger", percent ?? 100),
            Self.part("waitingRecords", "valueInteger", waitingRecords),
            Self.part("lostRecords", "valueInteger", lostRecords),
            Self.part("problem", "valueString", problem),
        ]
        let all: [JSONObject] = summary.compactMap { $0 } + active + inactive
        return JSONObject(["resourceType": "Parameters", "parameter": all])
    }

    private static func searchParameter(
        _ code: String, _ base: [String], _ status: String, _ detail: JSONObject?
    ) -> JSONObject {
        let parts: [JSONObject?] =
            [part("code", "valueCode", code)] + base.map { part("base", "valueCode", $0) }
            + [part("status", "valueCode", status), detail]
        return JSONObject(["name": "searchParameter", "part": parts.compactMap { $0 }])
    }

    private static func part(
        _ name: String, _ element: String, _ value: (any JSONWritable)?
    ) -> JSONObject? {
        value.map { JSONObject(["name": name, element: $0]) }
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
