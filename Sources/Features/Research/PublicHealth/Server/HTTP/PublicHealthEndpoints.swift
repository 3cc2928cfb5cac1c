package import CairnKit

/// One authority that this member reports to, as the API gives it.
struct ReportingStatus: Codable, Sendable {
    let duty, authority, authorityName, statute: String
    let sinceMs: UInt64
    /// The length of the list of conditions.
    let codes: Int
    /// Cases that the authority holds; `nil` if it does not answer.
    let reported: Int?
    /// Why reports are waiting.
    let problem: String?

    static func all(at node: CairnNode) async throws -> [ReportingStatus] {
        let duties = node.reportingDuties
        var all: [ReportingStatus] = []
        for duty in try duties.outgoing() {
            let list = try duties.conditions(of: duty)
            let progress = try await node.caseReporter.progress(with: duty.authority)
            let lost = "this node has not got the list of conditions; start reporting again"
            let status = ReportingStatus(
                duty: "\(duty.id)", authority: "\(duty.authority)",
                authorityName: try duties.name(of: duty.authority),
                statute: duty.basis.opened.statute,
                sinceMs: duty.basis.sinceMs, codes: list?.included.count ?? 0,
                reported: progress.reported, problem: list == nil ? lost : progress.problem)
            all.append(status)
        }
        return all
    }

    var words: String {
        "Statute \(statute), \(codes) codes" + (reported.map { ", cases reported: \($0)" } ?? "")
            + (problem.map { ". Reports are waiting: \($0)" } ?? "") + "."
    }
}

struct ReportingList: Codable, Sendable { let reporting: [ReportingStatus] }

/// The commands of the contract basis that start reporting, in hexadecimal.
struct ReportingCommands: Codable, Sendable { let commands: [String] }

enum PublicHealthRoutes {
    static let reporting = Route<NoBody, ReportingList>(
        .get, PublicHealthFeature.api + "/reporting")
    static let cases = Route<NoBody, CaseRegister.Page>(.get, PublicHealthFeature.api + "/cases")
    static let oneCase = Route<NoBody, CaseRegister.Entry>(.get, cases.pattern + "/{id}")
    static let questions = Route<NoBody, CaseQuestions.Page>(
        .get, PublicHealthFeature.api + "/questions")
    static let decide = Route<CaseQuestions.Decision, CaseQuestions.Decision>(
        .post, questions.pattern + "/{id}")
    static let counts = Route<NoBody, Dashboard>(.get, PublicHealthFeature.api + "/counts")
}

extension PublicHealthFeature: EndpointProvider {
    static let api = "/api/v1/public-health"
    static let officers = Permissions.Rule.roles(Permissions.treating)
    static let privacyOfficers = Permissions.Rule.roles([.privacyOfficer])

    private static let problems = [404, 503, 507]

    package static let endpoints = memberRoutes + questionRoutes + authorityRoutes + pages + form

    private static let deciders = Permissions.Rule.roles(CaseQuestions.deciders)
    private static let asked = Permissions.Rule.roles(
        CaseQuestions.deciders.union([.privacyOfficer]))

    private static let questionRoutes: [Endpoint] = [
        .json(
            PublicHealthRoutes.questions, name: "listCaseQuestions", permission: asked,
            traits: [.onRecords],
            summary: "Results that may be notifiable cases, the oldest first, 100 at a time.",
            query: [.init(name: "offset", summary: "Results to skip.", schema: APISchema.count)],
            problems: problems
        ) { try await PublicHealthHandler($0).questions() },
        .json(
            PublicHealthRoutes.decide, name: "decideCaseQuestion", permission: deciders,
            traits: [.onRecords], summary: "Says whether a result is a notifiable case.",
            problems: problems + [409]
        ) { context, decision in
            try await PublicHealthHandler(context)
                .decide(context.call.argument(0), isCase: decision.isCase)
        },
        .page(
            PublicHealthPages.questions, name: "caseQuestionsPage", permission: asked,
            summary: "Results that may be notifiable cases.", problems: [404, 507]
        ) { try await PublicHealthHandler($0).questionsPage() },
        .post(
            PublicHealthPages.questions + "/decide", name: "decideCaseButton",
            permission: deciders, traits: [.onRecords],
            summary: "Say whether a result is a notifiable case."
        ) { try await PublicHealthHandler($0).decideButton() },
    ]

    private static let memberRoutes: [Endpoint] = [
        .json(
            PublicHealthRoutes.reporting, name: "reportingStatus", permission: privacyOfficers,
            summary: "The authorities that get reports.", problems: problems
        ) { ReportingList(reporting: try await ReportingStatus.all(at: $0.node)) },
        Endpoint(
            .post, api + "/reporting", name: "prepareReporting", permission: privacyOfficers,
            documentation: APIOperation(
                summary: "Stores a ValueSet of notifiable conditions; without one, the default. "
                    + "Answers with the commands of the contract basis that start reporting.",
                query: [
                    .init(
                        name: "authority", summary: "The member that receives the reports.",
                        schema: APISchema.id, isRequired: true),
                    .init(
                        name: "statute", summary: "The statute's code.", schema: APISchema.string,
                        isRequired: true),
                ], body: [(APIOperation.json, APISchema.named("Resource"))], bodyIsRequired: false,
                answers: [(200, [(APIOperation.json, APISchema.of(ReportingCommands.self))])],
                problems: [413, 422, 507])
        ) { try await PublicHealthHandler($0).prepareReporting() },
        Endpoint(
            .get, api + "/conditions", name: "notifiableConditions", permission: .ownPeople,
            documentation: .one(
                "The notifiable conditions in force, else the default ones, as a FHIR ValueSet.",
                APIOperation.json, APISchema.named("Resource"),
                query: [.init(name: "authority", summary: "A member's id.", schema: APISchema.id)],
                problems: problems)
        ) { try PublicHealthHandler($0).conditions() },
    ]

    private static let authorityRoutes: [Endpoint] = [
        .json(
            PublicHealthRoutes.cases, name: "listCaseReports", permission: officers,
            traits: [.onRecords],
            summary: "Case reports, the newest first, 100 at a time.",
            query: [.init(name: "offset", summary: "Reports to skip.", schema: APISchema.count)],
            problems: problems
        ) { try await PublicHealthHandler($0).cases() },
        .json(
            PublicHealthRoutes.oneCase, name: "readCaseReport", permission: officers,
            traits: [.onRecords],
            summary: "One case report.", problems: problems
        ) { try await PublicHealthHandler($0).oneCase() },
        .json(
            PublicHealthRoutes.counts, name: "syndromeCounts", permission: officers,
            summary: "Daily counts by syndrome and region, with alerts and the members that are "
                + "missing.", problems: problems
        ) { try await PublicHealthHandler($0).counts() },
    ]

    private static let pages: [Endpoint] = [
        .page(
            PublicHealthPages.dashboard, name: "surveillancePage", permission: officers, traits: [],
            summary: "Daily counts by syndrome and region.", problems: [404, 507]
        ) { try await PublicHealthHandler($0).dashboardPage() },
        .page(
            PublicHealthPages.cases, name: "caseReportsPage", permission: officers,
            summary: "Case reports.", problems: [404, 507]
        ) { try await PublicHealthHandler($0).casesPage() },
        .page(
            PublicHealthPages.cases + "/{id}", name: "caseReportPage", permission: officers,
            summary: "One case report.", problems: [404, 507]
        ) { try await PublicHealthHandler($0).casePage() },
        .post(
            PublicHealthPages.reporting + "/stop", name: "stopReportingButton",
            permission: privacyOfficers, traits: [], summary: "Stop reporting to an authority."
        ) { try await PublicHealthHandler($0).stop() },
    ]

    private static let form = Endpoint.form(
        PublicHealthPages.reporting, name: "reportingForm", permission: privacyOfficers,
        traits: [], summary: "Report notifiable conditions to an authority."
    ) { try await PublicHealthHandler($0).reportingForm() }
}

/// Answers the API and the pages of public health.
struct PublicHealthHandler: RouteHandler {
    let context: RouteContext

    var duties: ReportingDuties { node.reportingDuties }

    func offset() throws -> Int {
        guard let offset = Int(try parameters.value("offset") ?? "0"), offset >= 0 else {
            throw NodeError(.badRequest, "offset must be a whole number from 0")
        }
        return offset
    }

    func cases() async throws -> CaseRegister.Page {
        try await node.caseRegister.page(offset: offset(), for: reader)
    }

    func oneCase() async throws -> CaseRegister.Entry {
        try await node.caseRegister.entry(call.argument(0), for: reader)
    }

    func counts() async throws -> Dashboard {
        try duties.requireOfficer(caller)
        return try await node.surveillance.dashboard()
    }

    fileprivate func conditions() throws -> Response {
        try parameters.requireOnly(["authority"])
        let authority = try parameters.value("authority")
        let duty = try duties.outgoing().last { authority == nil || authority == "\($0.authority)" }
        guard let list = try duty.map(duties.conditions) ?? .standard else {
            throw NodeError(.notFound, "this node has not got the list of conditions")
        }
        return .json(list.valueSet.bytes, isFHIR: false)
    }

    fileprivate func prepareReporting() async throws -> Response {
        let query = try parameters
        try query.requireOnly(["authority", "statute"])
        guard let authority = query.value("authority").flatMap({ Identifier(hex: $0) }) else {
            throw NodeError(.badRequest, "the parameter authority must be a member's id")
        }
        let list = try await call.body.collect(limitBytes: CodeList.valueSetBytesMax) {
            $0.isEmpty ? CodeList.standard : try CodeList(valueSet: $0)
        }
        let acts = try duties.prepare(to: authority, statute: query.value("statute") ?? "", list)
        return try .json(encoding: ReportingCommands(commands: acts.map { Hex.encode($0.bytes) }))
    }
}
