import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension CohortsFeature: EndpointProvider {
    static let countPath = "/api/v1/cohorts/count"
    static let pagePath = "/cohorts"

    package static let endpoints: [Endpoint] =
        [
            Endpoint(
                .post, countPath, name: "countCohort", permission: .roles([.researcher]),
                documentation: .countCohort
            ) { handlers, call in
                let request = try await call.body.collect(limitBytes: CohortRequest.bytesMax) {
                    try CohortRequest(json: $0)
                }
                let result = try await handlers.node.cohorts.count(
                    request, by: call.requireCaller())
                return .json(try canonicalJSON(result), isFHIR: false)
            }
        ]
        + Endpoint.form(
            pagePath, name: "cohortForm", permission: .roles([.researcher]), traits: [],
            summary: "Build a cohort query, and see its result in charts."
        ) { try await $0.cohortPage($1) }
}

extension APIOperation {
    fileprivate static var countCohort: APIOperation {
        let (text, texts) = (APISchema.string, APISchema.list(APISchema.string))
        let number = JSONTree.object([("type", .text("number"))])
        let interval = APISchema.object([("low", number), ("high", number)])
        let count = [("count", APISchema.count), ("interval", interval)]
        let mean = APISchema.object([
            ("value?", number), ("interval", interval), ("patients", APISchema.count),
        ])
        let labels = Breakdown.allCases.map { ($0.rawValue + "?", text) }
        let query = APISchema.object([
            ("study?", text), ("criteria?", texts), ("exclude?", texts), ("by?", texts),
            ("regions?", texts), ("measure?", text), ("min?", number), ("max?", number),
            ("unit?", text), ("bins?", APISchema.number(1, Measure.binsMax)), ("epsilon?", number),
        ])
        let privacy = APISchema.object([
            ("mechanism", text), ("confidence", number), ("epsilonSpent", number),
            ("epsilonLeft", number), ("secureAggregation", APISchema.flag),
        ])
        let measure = APISchema.object([
            ("code", text), ("min", number), ("max", number), ("unit?", text),
        ])
        let result = APISchema.object([
            ("study", APISchema.id), ("total", APISchema.anything), ("interval?", interval),
            ("groups", APISchema.list(APISchema.object(labels + count + [("mean?", mean)]))),
            ("measure?", measure), ("mean?", mean),
            (
                "histogram?",
                APISchema.list(APISchema.object([("from", number), ("to", number)] + count))
            ), ("members", texts), ("missing", texts), ("privacy", privacy),
        ])
        return APIOperation(
            summary: "Count a study's consenting patients across members, with noise.",
            body: [(json, query)], answers: [(200, [(json, result)])],
            problems: [404, 409, 413, 422, 429, 503, 507])
    }
}
