import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
import LedgerCore
import NodeSupport

extension CohortsFeature: EndpointProvider {
    static let count = Route<CohortRequest, CohortResult>(.post, "/api/v1/cohorts/count")
    static let pagePath = "/cohorts"

    package static let endpoints: [Endpoint] =
        [
            Endpoint.json(
                count, name: "countCohort", permission: .roles([.researcher]),
                summary: "Count a study's consenting patients across members, with noise.",
                problems: [404, 409, 422, 429, 503, 507], bodyBytesMax: CohortRequest.bytesMax,
                ignoring: .unknownParameters
            ) { try await $0.node.cohorts.count($1, by: $0.caller) }
        ]
        + Endpoint.form(
            pagePath, name: "cohortForm", permission: .roles([.researcher]), traits: [],
            summary: "Build a cohort query, and see its result in charts."
        ) { try await CohortHandler($0).cohortPage() }
}
