import CairnKit
import FoundationEssentials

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

    private func clinician() async throws -> Clinician {
        let caller = try caller
        return Clinician(
            person: caller.person, name: await name(of: caller.person, isOwn: false),
            isNurse: !caller.holds(.practitioner))
    }

    func admit(_ code: String) async throws -> VisitorID {
        VisitorID(id: try await service.admit(code, as: clinician()))
    }

    private func audit(_ kind: AccessNote.Kind, _ copy: VersionRow) throws {
        var note = AccessNote(kind, of: nil, nil)
        note.step = .consent
        try reader.trail.add(note, record: copy.record)
    }

    func summary() async throws -> VisitorSummary {
        let entry = try await service.entry(call.argument(0))
        let reading = try await service.read(entry, as: clinician())
        try audit(.opening, entry.row)
        return try VisitorSummary(
            reading, home: entry.value.home.name, cultures: Cultures(services))
    }

    func proof() async throws -> EvidenceFile {
        let entry = try await service.entry(call.argument(0))
        let file = try await service.proofFile(
            of: Identifier(hex: call.argument(1)), entry, as: clinician())
        try audit(.export, entry.row)
        return EvidenceFile(base64: file.base64EncodedString())
    }

    func send(_ note: VisitNoteDraft) async throws -> NoteNumber {
        let visitor = try await service.entry(call.argument(0)).value
        return NoteNumber(number: try await service.ask(.note(note), visitor, as: clinician()))
    }

    /// Keeps what was typed if the patient's home refuses it, or cannot be reached.
    private func answer(_ form: Form, next: (FormValues) async throws -> String) async throws
        -> Response
    {
        try await answer(form: form) { values in
            do {
                return .saved(next: try await next(values))
            } catch let error as NodeError {
                let words = [error.message, error.hint].compactMap { $0.map(ConsolePage.sentence) }
                throw FormError(nil, words.joined(separator: " "))
            }
        }
    }

    func codePage() async throws -> Response {
        let field = Field(
            "code", "Travel pass code", isRequired: true,
            hint: "The patient makes it in their own provider's portal, under Travel.")
        let form = Form(
            "Patients from abroad", action: "/visitors", fields: [field], button: "Open")
        return try await answer(form) { "/visitors/\(try await admit($0["code"] ?? "").id)" }
    }

    /// With `?note=N`, its form corrects that note.
    func summaryPage() async throws -> Response {
        guard let id = Identifier(hex: call.argument(0)) else { throw VisitorService.unknown }
        let path = "/visitors/\(id)"
        let number = try parameters.value("note").flatMap { Int($0) }
        var form = Self.noteForm(at: path, correcting: number)
        if call.head.method == .post {
            return try await answer(form) {
                let draft = VisitNoteDraft(
                    text: $0["text"] ?? "", restricted: $0["restricted"] != nil, replaces: number,
                    retracts: $0["retracts"] != nil)
                return "\(path)?sent=\(try await send(draft).number)#notes"
            }
        }
        let summary = try await summary()
        let name = summary.sections.first?.items.first?.name ?? ""
        form.fields[0].initial = summary.notes.first { $0.number == number }?.text ?? ""
        return await page(title: "Patient summary") { html in
            html.summary(summary)
            html.sentNotes(summary.notes, at: path)
            html.section("\(form.title) for \(name)", id: "note") { form.write(&$0) }
        }
    }

    private static func noteForm(at path: String, correcting number: Int?) -> Form {
        let fields = [
            Field("text", "Note", .lines, isRequired: true),
            Field("restricted", "Label as restricted", .checkbox),
        ]
        guard let number else {
            return Form("Visit note", action: path, fields: fields, button: "Send home")
        }
        let retracts = Field(
            "retracts", "Retract it, as entered in error", .checkbox,
            hint: "For a note about the wrong patient. Replace its text with the reason.")
        return Form(
            "Correct note \(number)", action: "\(path)?note=\(number)",
            fields: fields + [retracts], button: "Send correction")
    }
}

extension HTML {
    fileprivate mutating func summary(_ summary: VisitorSummary) {
        for warning in summary.warnings.dropLast() { paragraph(warning, style: "alert") }
        paragraph("From \(summary.home). \(summary.identity)", style: "lead")
        element("p", PassService.caveat)
        for (place, part) in summary.sections.enumerated() {
            let items = part.items.map {
                WorkItem(
                    $0.name, path: nil,
                    detail: ($0.detail.isEmpty ? "" : $0.detail + " · ") + $0.source,
                    badge: $0.proven.map { $0 ? "Proof checked" : "Not proven" }
                        ?? "Provider's word", isUrgent: $0.proven == false)
            }
            section(part.title, id: "part-\(place)", listing: items, empty: VisitorSummary.empty)
        }
    }

    fileprivate mutating func sentNotes(_ notes: [SentNote], at path: String) {
        guard !notes.isEmpty else { return }
        section("Notes filed at the patient's home", id: "notes") { html in
            for note in notes {
                html.element("h3", note.heading)
                html.noteText(note.text)
                html.buttonRow("Correct note \(note.number)", "\(path)?note=\(note.number)#note")
            }
        }
    }
}
