import ChainStore
package import ConsoleAssets
package import ConsoleKit
import Contracts
import FeatureKit
package import HTTPKit
import Hummingbird
package import Identity
import KeyValue
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import StudiesContract

/// One request to a console page of this feature.
struct StudyPages {
    let handlers: Handlers
    let call: Call
    let caller: Caller

    init(_ handlers: Handlers, _ call: Call) throws {
        (self.handlers, self.call, caller) = (handlers, call, try call.requireCaller())
    }

    var service: StudyService { handlers.node.studies }

    func page(_ title: String, _ content: (inout HTML) throws -> Void) async rethrows -> Response {
        try await handlers.page(call, title: title) { html in
            html.styleSheet("studies.css")
            try content(&html)
        }
    }

    func signaturePage(_ title: String, _ statement: Statement, next: String) async throws
        -> Response
    {
        try await handlers.signaturePage(
            call,
            SignatureRequest(
                title: title, sentence: statement.sentence, detail: statement.detail,
                commands: [.init(statement.contract.rawValue, statement.command)], next: next)
        )
    }

    fileprivate static let viewers = StudiesFeature.officers.union([.researcher, .auditor])

    static let endpoints: [Endpoint] = [studyRoutes, patientRoutes].flatMap { $0.joined() }

    private static let studyRoutes: [[Endpoint]] = [
        get("/studies", "studiesPage", .roles(viewers), "Studies, and those to decide on.") {
            try await StudyPages($0, $1).studiesPage()
        },
        get("/studies/{id}", "studyPage", .ownPeople, "A study, its approvals and budget.") {
            try await StudyPages($0, $1).studyPage()
        },
        Endpoint.form(
            "/new-study", name: "studyForm", permission: .roles([.researcher]), traits: [],
            summary: "Propose a study."
        ) { try await StudyPages($0, $1).proposalForm() },
        [
            .post(
                "/studies/{id}", name: "studyButton",
                permission: .roles(StudiesFeature.officers.union([.researcher])), traits: [],
                summary: "Approve, decline or close a study."
            ) { try await StudyPages($0, $1).act() },
            .post(
                "/research-policy", name: "researchPolicyButton",
                permission: .roles([.administrator]), traits: [],
                summary: "Vote on the research policy."
            ) { try await StudyPages($0, $1).vote() },
        ],
    ]

    private static let patientRoutes: [[Endpoint]] = [
        get(
            "/research", "ownResearchPage", .roles(StudiesFeature.choosers),
            "The caller's research choices, or their wards'.", traits: [.onRecords]
        ) { try await StudyPages($0, $1).ownResearchPage() },
        get(
            "/patients/{id}/research", "researchPage",
            .roles(StudiesFeature.choosers.union(StudiesFeature.recorders)),
            "A patient's choices, and the studies that used their data.", traits: [.onRecords]
        ) { try await StudyPages($0, $1).researchPage() },
        [
            .post(
                "/patients/{id}/research", name: "researchChoiceButton",
                permission: .roles(StudiesFeature.choosers), summary: "Sign a research choice."
            ) { try await StudyPages($0, $1).choose() }
        ],
        Endpoint.form(
            "/patients/{id}/research-form", name: "researchPaperForm",
            permission: .roles(StudiesFeature.recorders), summary: "Record a signed paper form."
        ) { try await StudyPages($0, $1).paperForm() },
    ]

    private static func get(
        _ pattern: String, _ name: String, _ permission: Permissions.Rule, _ summary: String,
        traits: Endpoint.Traits = [], handler: @escaping Endpoint.Handler
    ) -> [Endpoint] {
        [
            Endpoint(
                .get, pattern, name: name, permission: permission, traits: traits.union(.page),
                documentation: .page(summary, problems: [404, 409, 410]), handler: handler)
        ]
    }
}

extension StudiesFeature: PageContributor {
    package static let assets = [
        "studies.css": Asset.File(PackageResources.studies_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        let links = [
            (StudyPages.viewers, PageLink("Studies", "/studies")),
            (choosers, PageLink("Research", "/research")),
        ].filter { !$0.0.isDisjoint(with: caller.roles) }.map(\.1)
        return links.isEmpty || caller.holds(.researcher) || handlers.node.studies.isInUse
            ? links : []
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        let service = handlers.node.studies
        guard let caller = call.caller, caller.member == service.member else { return nil }
        switch slot {
        case .home where service.isActive && !StudyPages.viewers.isDisjoint(with: caller.roles):
            return try StudyPages(handlers, call).work(try service.all())
        case .patientActions(let patient)
        where patient.sidecar.origin == nil && !recorders.isDisjoint(with: caller.roles)
            && service.isInUse:
            return { $0.linkButton("Research", "/patients/\(patient.row.fhirID)/research") }
        default: return nil
        }
    }
}

extension StudyService {
    /// Whether the network has a study, or lets patients take part without asking.
    fileprivate var isInUse: Bool {
        var hasStudy = false
        try? state.store.forEach(.state, from: StateKey.studyPrefix) { key, _ in
            hasStudy = key.starts(with: StateKey.studyPrefix)
            return .stop
        }
        return hasStudy || (try? state.overlay.research().isOptOut) == true
    }
}
