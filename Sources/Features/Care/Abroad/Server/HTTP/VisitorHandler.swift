import AccessAudit
import AccessPolicy
import ConsoleKit
import Contracts
import FHIR
import FHIROperations
import FeatureKit
import FoundationEssentials
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import RecordStore

/// Requests of a clinician who treats a patient from another network.
struct VisitorHandler: RouteHandler {
    let context: RouteContext

    private var service: VisitorService { services[VisitorService.self] }

    init(context: RouteContext) throws {
        self.context = context
        if let hold = node.access.hold(on: try caller.person) { throw hold }
        guard [.treat, .etreat].contains(try reader.request.purpose) else {
            throw NodeError(.forbidden, "a travel pass is for treatment only")
        }
    }

    func admit(_ code: String) async throws -> VisitorID {
        VisitorID(id: try await service.admit(code, as: caller))
    }

    private func audit(_ kind: AccessNote.Kind, _ copy: VersionRow) throws {
        var note = AccessNote(kind, of: nil, nil)
        note.step = .consent
        try reader.trail.add(note, record: copy.record)
    }

    func summary() async throws -> VisitorSummary {
        let entry = try await service.entry(call.argument(0))
        let (visitor, summary) = try await service.read(entry, as: caller)
        try audit(.opening, entry.row)
        func item(_ reference: String, _ cells: [String]) -> VisitorSummary.SummaryItem {
            .init(
                name: cells[0],
                detail: cells.dropFirst().filter { !$0.isEmpty }.joined(separator: " · "),
                record: summary.entries.first { $0.reference == reference }?.record,
                proven: visitor.proven.contains(reference))
        }
        let subject = summary.entries.first?.reference ?? ""
        let patient = try summary.resources()[subject]
        let details = ["birthDate", "gender"].compactMap { patient?[$0]?.string }
        let who = item(subject, [patient?.displayName ?? "No name"] + details)
        var warnings = [PassService.caveat]
        let unproven = summary.entries.count - visitor.proven.count
        if unproven > 0 {
            warnings.append("Not proven: \(unproven) of \(summary.entries.count) records.")
        }
        return VisitorSummary(
            home: visitor.home.name, warnings: warnings,
            sections: try [.init(title: "Patient", items: [who])]
                + summary.tables().map { .init(title: $0.title, items: $0.rows.map(item)) },
            document: summary.json)
    }

    func proof() async throws -> EvidenceFile {
        let entry = try await service.entry(call.argument(0))
        guard let record = Identifier(hex: call.argument(1)) else {
            throw NodeError(.notFound, "the summary has no such record")
        }
        let proofs: [Data] = try await service.ask(.proofs([record]), entry.value, as: caller)
        let proof = proofs.first ?? Data()
        _ = try service.content(of: proof, record, from: entry.value.home)
        try audit(.export, entry.row)
        return EvidenceFile(base64: proof.base64EncodedString())
    }

    func send(_ note: VisitNoteDraft) async throws -> VisitorID {
        let visitor = try await service.entry(call.argument(0)).value
        let author = await name(of: try caller.person, isOwn: false)
        let _: NoBody = try await service.ask(
            .note(text: note.text, author: author, isRestricted: note.restricted == true), visitor,
            as: caller)
        return VisitorID(id: visitor.id)
    }

    func codePage() async throws -> Response {
        let field = Field(
            "code", "Travel pass code", isRequired: true,
            hint: "The patient makes it in their own provider's portal, under Travel.")
        let form = Form(
            "Patients from abroad", action: "/visitors", fields: [field], button: "Open")
        return try await answer(form: form) {
            .saved(next: "/visitors/\(try await admit($0["code"] ?? "").id)")
        }
    }

    func summaryPage() async throws -> Response {
        let path = "/visitors/\(try await service.entry(call.argument(0)).value.id)"
        let fields = [
            Field("text", "Note", .lines, isRequired: true),
            Field("restricted", "Label as restricted", .checkbox),
        ]
        let form = Form("Visit note", action: path, fields: fields, button: "Send home")
        if call.head.method == .post {
            return try await answer(form: form) {
                _ = try await send(
                    VisitNoteDraft(text: $0["text"] ?? "", restricted: $0["restricted"] != nil))
                return await page(title: "Note filed at the patient's home", kind: "form") {
                    $0.buttonRow("Back to the summary", path)
                }
            }
        }
        let summary = try await summary()
        return await page(title: "Patient summary", kind: "form") { html in
            html.paragraph(
                "From \(summary.home). Compare the name and birth date with an identity document.",
                style: "lead")
            for warning in summary.warnings { html.paragraph(warning, style: "alert") }
            for (place, section) in summary.sections.enumerated() {
                let items = section.items.map {
                    WorkItem(
                        $0.name, path: nil, detail: $0.detail,
                        badge: $0.proven ? "Proof checked" : "Not proven", isUrgent: !$0.proven)
                }
                html.section(
                    section.title, id: "part-\(place)", listing: items, empty: VisitorSummary.empty)
            }
            html.section(form.title, id: "note") { form.write(&$0) }
        }
    }
}
