import CairnKit
import Orders
import Prescriptions
import Terminology

/// The note, diagnoses, prescriptions and orders of a consultation, as one form beside the chart.
/// A nurse has only the note.
struct ConsultationPanel {
    /// The kinds of rows in the form, whose fields have names such as `medicine0.dosage`.
    enum Kind: String, CaseIterable {
        case diagnosis, medicine, test

        private static let rowsMax = 8
        var prefixes: [String] { (0..<Self.rowsMax).map { "\(rawValue)\($0)." } }

        var addLabel: String {
            switch self {
            case .diagnosis: localized("Add a diagnosis")
            case .medicine: localized("Add a medicine")
            case .test: localized("Add a test")
            }
        }
    }

    let chart: Chart
    /// The visit that it was begun in, or else the Patient. Its draft and routes are named by it.
    let scope: CareRecord
    private let draftName: String
    private var subtitle = localized("No visit is open, so this is saved without one.")
    private var remote: RemoteVisit?
    private let note = Field("note", localized("Note"), .lines)
    private var rows: [Kind: [Field]] = [:]
    private var options = [Field("sensitivity", Field.sensitivity.label, Field.sensitivity.kind)]

    private var handler: CareReader { chart.handler }
    private var isDoctor: Bool { handler.may(CareRoles.doctors) }
    private var title: String { isDoctor ? localized("Consultation") : localized("Note") }
    private var kinds: [Kind] { isDoctor ? Kind.allCases : [] }
    private var action: String {
        (scope.type == "Patient" ? "/care/patients/\(scope.id)" : scope.visitPath) + "/consultation"
    }

    init(_ scope: CareRecord, _ handler: CareReader) async throws {
        let named = scope.type == "Patient" ? scope : try await handler.patient(of: scope)
        guard !scope.isCopy, let named, let patient = try await handler.localPatient(for: named)
        else {
            throw NodeError(.conflict, "this is not one of this member's patients")
        }
        let chart = try await Chart(
            handler, patient: patient.id, in: scope.type == "Encounter" ? scope : nil)
        self.chart = chart
        self.scope = scope
        draftName = ConsultationDraft.name(handler.caller.person, scope)
        if let visit = chart.visit {
            subtitle = line(visit.summary, try await PatientQueue(care: handler).reason(for: visit))
            remote = try await RemoteVisit(visit, handler)
        }
        guard isDoctor else { return }
        rows = [
            .diagnosis: Field("problem", localized("Diagnosis")).typeAhead(.diagnosis) + [
                Field("provisional", localized("Provisional"), .checkbox)
            ],
            .medicine: BasketPrescription.fields, .test: try BasketOrder.fields(handler.context),
        ]
        if chart.author["display"] == nil {
            options.append(Field("prescriber", localized("Your name")))
        }
    }

    private func fields(for values: FormValues) -> [Field] {
        chart.visitTime.asking(before: [note]) + EntryForm.noteDetails + options
            + kinds.flatMap { kind in
                kind.prefixes.flatMap { row(kind, $0) + rareFields(kind, $0, values) }
            }
    }

    private func row(_ kind: Kind, _ prefix: String) -> [Field] {
        rows[kind, default: []].map { $0.prefixed(prefix) }
    }

    private func rareFields(_ kind: Kind, _ prefix: String, _ values: FormValues) -> [Field] {
        guard kind == .medicine else { return [] }
        return BasketPrescription.rareFields(for: values.within(prefix)).map { $0.prefixed(prefix) }
    }

    /// The draft with a row for the prescription that the query renews or changes.
    func addingRenewal(to draft: FormValues) async throws -> FormValues {
        guard
            let row = try await BasketPrescription.renewal(
                for: chart.patient.stored, handler.context)
        else { return draft }
        let prefixes = Kind.medicine.prefixes
        func former(_ row: FormValues) -> String? { row["change"] ?? row["renew"] }
        let same = prefixes.first { former(draft.within($0)) == former(row) }
        guard let prefix = same ?? prefixes.first(where: { draft.within($0).values.isEmpty }) else {
            throw NodeError(
                .conflict, "your draft has no room for another medicine",
                hint: "open the patient's page and sign it first")
        }
        var all = draft.values
        for name in ["renew", "change"] { all[prefix + name] = row.values[name] }
        if same == nil { for (name, value) in row.values { all[prefix + name] = value } }
        return FormValues(all)
    }

    /// What was typed, without what a review added.
    private func typed(in values: FormValues) -> FormValues {
        let names = Set(fields(for: values).map(\.name) + ["form-key"])
        return FormValues(
            values.values.filter { names.contains($0.key) && !$0.key.hasSuffix(".terms") })
    }

    /// An empty form discards the draft. One that was signed does not become a draft again.
    func saveDraft(_ values: FormValues) async throws -> Response {
        let draft = ConsultationDraft(
            author: handler.caller.person, patient: chart.patient.stored.row.record,
            visit: scope.stored.row.record, values: typed(in: values).values,
            writer: values["writer"])
        if draft.values.keys.allSatisfy({ ["form-key", VisitTime.fieldName].contains($0) }) {
            try await discardDraft(knownTo: values)
        } else {
            try await handler.service.drafts.update(draftName) { stored in
                if stored?.values["form-key"] != draft.values["form-key"],
                    try Basket.signedCount(of: values, in: scope, handler.records.index) > 0
                {
                    throw NodeError(
                        .preconditionFailed, "this draft was already signed",
                        hint: "check the chart before you sign anything more")
                }
                guard let stored else { return draft }
                if stored.version == draft.version {
                    return stored.isKnown(to: values) ? nil : draft
                }
                guard stored.isKnown(to: values) else {
                    throw NodeError(
                        .conflict, "this draft was changed in another tab",
                        hint: "copy your text, and reload the page")
                }
                return draft
            }
        }
        return .saved(next: "/patients/\(chart.patient.id)")
    }

    private func discardDraft(knownTo values: FormValues) async throws {
        let drafts = handler.service.drafts
        if try await drafts.get(draftName)?.value.isKnown(to: values) == true {
            try await drafts.remove(draftName)
        }
    }

    /// The review, and then the signature.
    func submit(_ sent: FormValues) async throws -> Response {
        let prefixes = Kind.allCases.flatMap(\.prefixes)
        guard isDoctor || prefixes.allSatisfy({ sent.within($0).values.isEmpty }) else {
            throw NodeError(.forbidden, "only a doctor can sign diagnoses, medicines and tests")
        }
        let fields = fields(for: sent)
        let values = sent.withASCIIDigits(in: fields)
        var errors = values.errors(in: fields)
        var basket = Basket?.none
        if errors.isEmpty {
            do { basket = try await Basket(values, typed: typed(in: values), self) } catch let error
                as FormError
            { errors = [error] }
        }
        if let basket, values["reviewed"] == basket.digest {
            errors = values.errors(in: basket.fields)
            if errors.isEmpty { errors = basket.errors }
            if errors.isEmpty, basket.isSignable {
                let next = try await basket.save(closingVisit: values["close"] != nil)
                await FailureLog.attempt("removing a signed draft") {
                    try await discardDraft(knownTo: values)
                }
                return .saved(next: next)
            }
        }
        if errors.isEmpty, values["reviewed"] != nil {
            errors = [
                FormError(nil, localized("This review was out of date. Read it again, then sign."))
            ]
        }
        let panel = try section(values, errors: errors, reviewing: basket)
        return await handler.page(
            title: title, status: errors.isEmpty ? .ok : .unprocessableContent,
            panel)
    }

    /// - Parameter introduction: shown above the form.
    func section(
        _ draft: FormValues, errors: [FormError] = [], reviewing basket: Basket? = nil,
        introduction: PageSection? = nil
    ) throws -> PageSection {
        let all = fields(for: draft) + (basket?.fields ?? [])
        // Hidden fields come from this review, and answers from the last one.
        let fresh = all.filter {
            if case .hidden = $0.kind { true } else { draft["reviewed"] == nil }
        }
        var shown = draft.values.merging(FormValues(initial: fresh).values) { $1 }
        shown = shown.filter { !$0.key.hasSuffix(".stamp") }
        if let answer = draft[VisitTime.fieldName] { shown[VisitTime.fieldName] = [answer] }
        shown["writer"] = [draft["writer"] ?? "\(Identifier.random())"]
        let form = Form(
            "", action: action + "?patient=\(chart.patient.id)", fields: all,
            button: basket == nil ? localized("Review") : localized("Sign and save"),
            cancel: scope.type == "Patient" ? "/patients/\(chart.patient.id)" : nil)
        let warning = try closedVisitWarning(for: draft)
        return { html in
            html.sidePanel(title, id: "consultation") { html in
                html.element("h2", line(title, chart.patient.name))
                html.paragraph(subtitle, style: "quiet")
                remote?.writeLink(&html)
                if let warning { html.paragraph(warning, style: "alert") }
                introduction?(&html)
                form.write(&html, draft: FormValues(shown), errors: errors) { html, write in
                    html.element("div", [("class", "entries")]) { entries(&$0, draft, write) }
                    if let basket {
                        html.element("div", [("class", "review")]) { basket.write(&$0, write) }
                    }
                }
            }
            html.styleSheet("care.css")
            html.styleSheet("consultation.css")
            html.script("consultation.js")
        }
    }

    /// Signing closes a visit, so a second tab finds it closed.
    private func closedVisitWarning(for draft: FormValues) throws -> String? {
        guard let visit = chart.visit, !StatusChange.visit.applies(to: visit) else { return nil }
        guard try Basket.signedCount(of: draft, in: scope, handler.records.index) > 0 else {
            return localized("This draft is of a closed visit. Sign or empty it first.")
        }
        return localized("This draft was already signed, perhaps in another tab. Check the chart.")
    }

    private func entries(
        _ html: inout HTML, _ draft: FormValues, _ write: (Field, inout HTML) -> Void
    ) {
        func button(_ label: String, _ attribute: HTML.Attribute, _ html: inout HTML) {
            html.element("button", [("type", "button"), attribute], label)
        }
        let rare: [HTML.Attribute] = [("class", "rare"), ("hidden", "")]
        let first = [Field("writer", "", .hidden), Field("base", "", .hidden), note]
        for field in chart.visitTime.asking(before: first) { write(field, &html) }
        html.element("div", rare) { for field in EntryForm.noteDetails { write(field, &$0) } }
        for kind in kinds {
            for prefix in kind.prefixes {
                html.element("div", [("data-row", kind.rawValue), ("hidden", "")]) { html in
                    for field in row(kind, prefix) { write(field, &html) }
                    guard kind == .medicine else { return }
                    html.element("div", rare) { html in
                        for field in rareFields(kind, prefix, draft) { write(field, &html) }
                        button(localized("Remove this medicine"), ("data-clear", ""), &html)
                    }
                }
            }
        }
        html.element("div", [("class", "adding")]) { html in
            for kind in kinds { button(kind.addLabel, ("data-add", kind.rawValue), &html) }
            button(localized("More fields"), ("aria-expanded", "false"), &html)
        }
        html.element("div", [("class", "options")]) { for field in options { write(field, &$0) } }
    }
}
