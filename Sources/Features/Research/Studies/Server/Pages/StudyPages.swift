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

/// What the pages of studies share.
extension StudyHandler {
    func page(_ title: String, _ content: (inout HTML) throws -> Void) async rethrows -> Response {
        try await page(title: title) { html in
            html.styleSheet("studies.css")
            try content(&html)
        }
    }

    func signaturePage(_ title: String, _ statement: Statement, next: String) async throws
        -> Response
    {
        try await signaturePage(
            SignatureRequest(
                title: title, sentence: statement.sentence, detail: statement.detail,
                commands: [.init(statement.contract.rawValue, statement.command)], next: next)
        )
    }
}

extension StudiesFeature: PageContributor {
    package static let assets = [
        "studies.css": Asset.File(PackageResources.studies_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink] {
        let links = [
            (viewers, PageLink("Studies", "/studies")),
            (choosers, PageLink("Research", "/research")),
        ].filter { !$0.0.isDisjoint(with: caller.roles) }.map(\.1)
        return try links.isEmpty || caller.holds(.researcher) || handlers.node.studies.isInUse()
            ? links : []
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        let service = handlers.node.studies
        guard let caller = call.caller, caller.member == service.member else { return nil }
        switch slot {
        case .home where try service.isActive && !viewers.isDisjoint(with: caller.roles):
            return try StudyHandler(RouteContext(handlers, call)).work(try service.all())
        case .patientActions(let patient)
        where try patient.sidecar.origin == nil && !recorders.isDisjoint(with: caller.roles)
            && service.isInUse():
            return { $0.linkButton("Research", "/patients/\(patient.row.fhirID)/research") }
        default: return nil
        }
    }
}

extension StudyService {
    /// Whether the network has a study, or lets patients take part without asking.
    fileprivate func isInUse() throws -> Bool {
        var hasStudy = false
        try state.store.forEach(.state, from: StateKey.studyPrefix) { key, _ in
            hasStudy = key.starts(with: StateKey.studyPrefix)
            return .stop
        }
        return try hasStudy || state.overlay.research().isOptOut
    }
}
