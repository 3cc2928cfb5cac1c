import ConsoleKit
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import Studies
import StudiesContract

extension ExtractHandler {
    /// GET /studies/{id}/extracts
    func extractsPage() async throws -> Response {
        let (caller, study) = (try caller, try node.studies.study(named: call.argument(0)))
        let downloads = study.researcher == caller.person && study.status == .active
        let refusals = downloads ? try await node.extracts.refusals(of: study) : []
        let own = try await permitSection(study, caller)
        return await page(title: "Extracts: \(study.title)") { html in
            html.paragraph(
                "An extract is a set of tables about the patients who take part. It has pseudonyms "
                    + "and shifted dates, and no names, addresses or notes.", style: "lead")
            html.paragraph(
                "Unlike counts, its rows have no noise. Somebody who knows much about a patient "
                    + "might recognise them, so each member decides whether to allow extracts.",
                style: "quiet")
            own?(&html)
            if downloads { html.downloads(study, refusals) }
            html.element("p") { $0.element("a", [("href", "/studies/\(study.id)")], "The study") }
        }
    }

    /// POST /studies/{id}/extracts
    func permitButton() async throws -> Response {
        let isAllowed = try await FormValues(call)["allowed"] == "true"
        let permit = try decide(ExtractPermit(study: call.argument(0), allowed: isAllowed))
        return .saved(next: "/studies/\(permit.study)/extracts")
    }

    /// What this member decided; `nil` unless it approved the study.
    private func permitSection(_ study: Study, _ caller: Caller) async throws -> PageSection? {
        guard study.approvers.contains(caller.member) else { return nil }
        let member = try node.studies.name(of: caller.member)
        let permit = try node.extractSource.permits.permit(of: study.id)
        let isAllowed = permit?.isAllowed == true
        let decides = !ExtractsFeature.officers.isDisjoint(with: caller.roles)
        var officer = "an officer"
        if decides, let id = permit.flatMap({ Identifier(hex: $0.officer) }) {
            officer = await name(of: id, isOwn: false) ?? officer
        }
        return { html in
            html.section(member, id: "permit") { html in
                html.element("p") { html in
                    html.element("strong", "Extracts are \(isAllowed ? "" : "not ")allowed. ")
                    guard let permit else { return }
                    html.text("Decided by \(officer) on ")
                    html.time(ms: Int64(clamping: permit.atMs))
                    html.text(".")
                }
                guard decides else { return }
                html.element("div", [("class", "buttons")]) {
                    $0.postButton(
                        isAllowed ? "Stop extracts" : "Allow extracts",
                        action: "/studies/\(study.id)/extracts",
                        values: ["allowed": "\(!isAllowed)"], isPrimary: !isAllowed)
                }
            }
        }
    }
}

extension HTML {
    fileprivate mutating func downloads(
        _ study: Study, _ refusals: [(name: String, answer: NodeError?)]
    ) {
        let members = refusals.map { name, refusal in
            let words = refusal.map { $0.code == .forbidden ? "Not allowed" : "No answer" }
            return WorkItem(name, path: nil, badge: words ?? "Allowed")
        }
        section("Download", id: "download") { html in
            html.worklist(members, empty: "")
            guard refusals.contains(where: { $0.answer == nil }) else {
                return html.element(
                    "p", "Ask the members' privacy officers to allow extracts for this study.")
            }
            html.element("p", [("class", "buttons")]) { html in
                let path = "/studies/\(study.id)/extract.zip"
                html.linkButton("Download CSV", path, isPrimary: true)
                html.linkButton("Download NDJSON", path + "?format=ndjson")
            }
            html.paragraph("Each download appears in the patients' access logs.", style: "quiet")
        }
    }
}
