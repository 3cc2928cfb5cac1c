import CairnClient
import FHIRAPI
import FHIR
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension PublicHealthFeature: EndpointProvider {
    static let api = "/api/v1/public-health"
    static let officers = Permissions.Rule.roles(Permissions.treating)
    static let privacyOfficers = Permissions.Rule.roles([.privacyOfficer])

    package static let endpoints = memberRoutes + authorityRoutes + PublicHealthPages.endpoints

    private static let memberRoutes: [Endpoint] = [
        get("/reporting", "reportingStatus", privacyOfficers, "The authorities that get reports.") {
            handlers, _, _ in
            try encoded(["reporting": await ReportingStatus.all(at: handlers.node)])
        },
        Endpoint(
            .post, api + "/reporting", name: "prepareReporting", permission: privacyOfficers,
            documentation: .prepareReporting
        ) { try await $0.prepareReporting($1) },
        get(
            "/conditions", "notifiableConditions", .ownPeople,
            "The notifiable conditions in force, else the default ones, as a FHIR ValueSet.",
            query: [.init(name: "authority", summary: "A member's id.", schema: APISchema.id)]
        ) { handlers, _, query in
            let duties = handlers.node.reportingDuties
            let duty = try duties.outgoing().last { duty in
                query.value("authority").map { $0 == "\(duty.authority)" } ?? true
            }
            guard let list = try duty.map(duties.conditions) ?? .standard else {
                throw NodeError(.notFound, "this node has not got the list of conditions")
            }
            return list.valueSet.bytes
        },
    ]

    private static let authorityRoutes: [Endpoint] = [
        get(
            "/cases", "listCaseReports", officers, "Case reports, the newest first, 100 at a time.",
            query: [.init(name: "offset", summary: "Reports to skip.", schema: APISchema.count)],
            traits: [.onRecords]
        ) { handlers, call, query in
            try encoded(
                await handlers.node.caseRegister.page(
                    offset: try query.offset(), for: try handlers.reader(call)))
        },
        get("/cases/{id}", "readCaseReport", officers, "One case report.", traits: [.onRecords]) {
            handlers, call, _ in
            try encoded(
                await handlers.node.caseRegister.entry(
                    call.argument(0), for: try handlers.reader(call)))
        },
        get(
            "/counts", "syndromeCounts", officers,
            "Daily counts by syndrome and region, with alerts and the members that are missing."
        ) { handlers, call, _ in
            try handlers.node.reportingDuties.requireOfficer(try call.requireCaller())
            return try encoded(await handlers.node.surveillance.dashboard())
        },
    ]

    private static func get(
        _ path: String, _ name: String, _ permission: Permissions.Rule, _ summary: String,
        query: [APIOperation.Parameter] = [], traits: Endpoint.Traits = [],
        _ handler: @escaping @Sendable (Handlers, Call, FHIRParameters) async throws -> [UInt8]
    ) -> Endpoint {
        Endpoint(
            .get, api + path, name: name, permission: permission, traits: traits,
            documentation: .one(
                summary, APIOperation.json, APISchema.any, query: query, problems: [404, 503, 507])
        ) { handlers, call in
            let parameters = FHIRParameters(try call.parameters())
            try parameters.requireOnly(Set(query.map(\.name)))
            return .json(try await handler(handlers, call, parameters), isFHIR: false)
        }
    }
}

extension FHIRParameters {
    func offset() throws -> Int {
        guard let offset = Int(value("offset") ?? "0"), offset >= 0 else {
            throw NodeError(.badRequest, "offset must be a whole number from 0")
        }
        return offset
    }
}

extension Handlers {
    fileprivate func prepareReporting(_ call: Call) async throws -> Response {
        let query = FHIRParameters(try call.parameters())
        try query.requireOnly(["authority", "statute"])
        guard let authority = query.value("authority").flatMap({ Identifier(hex: $0) }) else {
            throw NodeError(.badRequest, "the parameter authority must be a member's id")
        }
        let list = try await call.body.collect(limitBytes: CodeList.valueSetBytesMax) {
            $0.isEmpty ? CodeList.standard : try CodeList(valueSet: $0)
        }
        let acts = try node.reportingDuties.prepare(
            to: authority, statute: query.value("statute") ?? "", list)
        return .json(try encoded(["commands": acts.map { Hex.encode($0.bytes) }]), isFHIR: false)
    }
}

extension APIOperation {
    fileprivate static var prepareReporting: APIOperation {
        let answer = APISchema.object([("commands", APISchema.list(APISchema.string))])
        return APIOperation(
            summary: "Stores a ValueSet of notifiable conditions; without one, the default. "
                + "Answers with the commands of the contract basis that start reporting.",
            query: [
                .init(
                    name: "authority", summary: "The member that receives the reports.",
                    schema: APISchema.id, isRequired: true),
                .init(
                    name: "statute", summary: "The statute's code.", schema: APISchema.string,
                    isRequired: true),
            ], body: [(json, APISchema.any)], bodyIsRequired: false,
            answers: [(200, [(json, answer)])], problems: [413, 422, 507])
    }
}
