import CairnKit
import StudiesContract

/// A patient's Research page, and the paper form that staff record.
extension StudyHandler {

    /// The patient's name, or their id for an officer who may not read it.
    private func name(_ row: VersionRow) async throws -> String {
        let reader = try reader
        guard try reader.referenced(type: "Patient", id: row.fhirID) != nil else {
            return row.reference
        }
        let stored = try await reader.read(type: "Patient", id: row.fhirID)
        return try stored.parsed()["name"]?.humanName ?? row.reference
    }

    func ownResearchPage() async throws -> Response {
        let selves = try records.patients(ofPerson: caller.person)
        var rows = Array(selves.prefix(1))
        rows += try service.access.own(caller).keys.sorted()
            .flatMap { try records.index.records(ofSubject: $0, type: "Patient") }
            .filter {
                try !$0.deleted && !selves.contains($0) && records.index.survivors(of: $0).isEmpty
            }
        if rows.count == 1 {
            return try await researchPage(service.patient(rows[0].fhirID, reader))
        }
        var items: [WorkItem] = []
        for row in rows {
            items.append(WorkItem(try await name(row), path: "/patients/\(row.fhirID)/research"))
        }
        return await page(localized("Research")) {
            $0.worklist(
                items,
                empty: localized("No record is linked to your account yet. Ask at reception."))
        }
    }

    func researchPage() async throws -> Response { try await researchPage(patient) }

    private func researchPage(_ patient: ResearchPatient) async throws -> Response {
        try service.requireActive()
        let standing = try service.standing(of: patient)
        let isSelf = try service.records.patients(ofPerson: caller.person).contains(patient.row)
        let view = ResearchView(
            patient: patient, standing: standing,
            whose: isSelf ? localized("your data") : localized("this patient's data"),
            sponsors: try standing.lines.reduce(into: [:]) {
                $0[$1.study.id] = try service.name(of: $1.study.sponsor)
            })
        return await page(
            isSelf ? localized("Research") : localized("Research: \(try await name(patient.row))")
        ) {
            view.write(&$0)
        }
    }

    func choiceButton() async throws -> Response {
        let patient = try await patient
        let values = try await FormValues(call)
        let statement = try service.statement(
            try ResearchAnswer(typed: values["answer"], for: "answer"), patient,
            try values["study"].map(service.study(named:)))
        return try await signaturePage(
            localized("Research: \(try await name(patient.row))"), statement, next: patient.path)
    }

    func paperForm() async throws -> Response {
        let patient = try await patient
        let lines = try service.standing(of: patient).lines.filter { !$0.study.isOver }
        var answers: [(ResearchAnswer, String)] = [
            (.yes, "Agrees"), (.no, "Refuses"), (.standard, "Takes an earlier form back"),
        ]
        if lines.contains(where: \.isEnrolled) { answers.append((.withdraw, "Leaves the trial")) }
        let scopes = [("all", "All research")] + lines.map { ("\($0.study.id)", $0.study.title) }
        let fields = [
            Field("study", "The form is about", .select(scopes), isRequired: true, initial: "all"),
            Field(
                "answer", "The patient", .radio(answers.map { ($0.rawValue, $1) }), isRequired: true
            ),
            Field(
                "signed", "The patient or a guardian signed the form", .checkbox, isRequired: true),
        ]
        let form = Form(
            "Record a paper form: \(try await name(patient.row))", action: patient.path + "-form",
            fields: fields, cancel: patient.path)
        return try await answer(form: form) { values in
            let kept = try await service.record(
                try ResearchAnswer(typed: values["answer"], for: "answer"),
                subjects: [patient.subject],
                study: lines.first { "\($0.study.id)" == values["study"] }?.study, by: caller.person
            )
            guard kept.isEmpty else {
                throw FormError(
                    nil, "The patient has signed a choice online, which only they can change.")
            }
            return .saved(next: patient.path)
        }
    }
}

/// The body of the Research page.
private struct ResearchView {
    let patient: ResearchPatient
    let standing: ResearchStanding
    let whose: String
    let sponsors: [Identifier: String]

    func write(_ html: inout HTML) {
        let used = standing.lines.filter { !$0.usesMs.isEmpty }
        let count = localized(
            "\(used.count) study has used \(whose).",
            plural: "\(used.count) studies have used \(whose).", count: used.count)
        html.paragraph(
            used.isEmpty ? localized("No study has used \(whose).") : count, style: "lead")
        if !used.isEmpty { html.worklist(used.map(use), empty: "") }
        html.section(localized("All research"), id: "all-research", general)
        html.section(localized("Studies"), id: "studies") { html in
            let lines = standing.lines.filter { !$0.study.isOver || $0.isEnrolled }
            if lines.isEmpty { html.paragraph(localized("No study is running."), style: "quiet") }
            for line in lines { html.element("div", [("class", "study")]) { study(line, &$0) } }
        }
    }

    private func use(_ line: ResearchStanding.Line) -> WorkItem {
        let count = line.usesMs.count
        let last = Local.minute(Int64(line.usesMs.last ?? 0))
        let times = localized(
            "once, on \(last)", plural: "\(count) times, last on \(last)", count: count)
        return WorkItem(
            line.study.title, path: "/studies/\(line.study.id)",
            detail: "\(sponsors[line.study.id] ?? "") · \(times)")
    }

    private func general(_ html: inout HTML) {
        let policy = ResearchPolicy(isOptOut: standing.isOptOut).meaning
        let isIn = !standing.objects && standing.general?.isIn ?? standing.isOptOut
        html.element("p", [("id", "general")]) { html in
            html.element(
                "strong",
                (isIn
                    ? localized("Approved studies may use \(whose).")
                    : localized("Approved studies may not use \(whose).")) + " ")
            html.text(
                standing.objects
                    ? localized(
                        "A rule under Sharing refuses research, and comes before any choice here.")
                    : source(standing.general)
                        ?? localized("No choice was made, and in this network \(policy)."))
        }
        html.paragraph(
            localized(
                """
                Researchers get no names. They get statistics with noise or, if this provider \
                allows it, records without names, addresses, notes or real dates. The choice does \
                not affect anybody's care, and a choice about one study comes first.
                """
            ),
            style: "quiet study-text")
        html.element("div", [("class", "buttons")]) { html in
            guard !patient.signsFor.isEmpty else {
                return html.linkButton("Record a paper form", patient.path + "-form")
            }
            if standing.general?.isIn != true {
                button(localized("Allow research"), .yes, nil, &html)
            }
            if standing.general?.isIn != false || standing.general?.isRecorded == true {
                button(localized("Refuse research"), .no, nil, &html)
            }
        }
    }

    private func study(_ line: ResearchStanding.Line, _ html: inout HTML) {
        let study = line.study
        html.element("h3") { html in
            html.element("a", [("href", "/studies/\(study.id)")], study.title)
            html.element(
                "span", [("class", "badge")],
                line.takesPart ? localized("Taking part") : localized("Not taking part"))
            if line.isEnrolled { html.element("span", [("class", "badge")], localized("Enrolled")) }
        }
        html.paragraph(study.purpose, style: "study-text")
        let terms = study.entry.terms
        html.paragraph(
            "\(sponsors[study.id] ?? ""), \(terms.period). " + localized("It uses \(terms.data).")
                + " "
                + (source(line.answer) ?? ""), style: "quiet study-text")
        html.paragraph(PrivacyBudget.meaning(study.budget), style: "study-text")
        guard !patient.signsFor.isEmpty else { return }
        html.element("div", [("class", "buttons")]) { html in
            if line.takesPart {
                button(localized("Leave this study"), .no, study, &html)
            } else if !standing.objects, !study.isOver {
                button(localized("Join this study"), .yes, study, &html)
            }
            if line.answer != nil {
                button(localized("Follow the general choice"), .standard, study, &html)
            }
            if line.isEnrolled {
                button(localized("Withdraw from the trial"), .withdraw, study, &html)
            }
        }
    }

    private func source(_ answer: PatientAnswer?) -> String? {
        answer.map {
            guard $0.isRecorded else {
                return $0.isIn ? localized("Agreed online.") : localized("Refused online.")
            }
            return $0.isIn
                ? localized("Agreed on a paper form.") : localized("Refused on a paper form.")
        }
    }

    private func button(
        _ label: String, _ answer: ResearchAnswer, _ study: Study?, _ html: inout HTML
    ) {
        html.postButton(
            label, action: patient.path,
            values: ["answer": answer.rawValue, "study": study.map { "\($0.id)" } ?? ""])
    }
}
