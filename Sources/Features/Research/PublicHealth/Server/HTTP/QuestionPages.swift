import CairnKit

/// The results that wait for a decision.
extension PublicHealthHandler {
    func questions() async throws -> CaseQuestions.Page {
        var page = try await node.caseQuestions.page(offset: offset(), for: reader)
        for (index, entry) in page.questions.enumerated() where entry.patient == nil {
            guard let id = entry.chart,
                let found = try records.index.found(type: "Patient", fhirID: id)
            else { continue }
            page.questions[index].patient = try await handlers.tracedPatients([found.row], call)
                .first?.name
        }
        return page
    }

    func decide(_ id: String, isCase: Bool) async throws -> CaseQuestions.Decision {
        let question = try await node.caseQuestions.decide(id, isCase: isCase, by: reader)
        node.caseReporter.follow(question)
        return CaseQuestions.Decision(isCase: isCase)
    }

    func decideButton() async throws -> Response {
        let values = try await FormValues(call)
        guard let id = values["question"], let isCase = Bool(values["case"] ?? "") else {
            throw NodeError(.badRequest, "the form needs a question and a decision")
        }
        _ = try await decide(id, isCase: isCase)
        return .redirect(PublicHealthPages.questions)
    }

    func questionsPage() async throws -> Response {
        let skipped = try offset()
        let list = try await questions()
        let isDoctor = try node.caseQuestions.isDecider(caller)
        return await page(title: "Possible cases") { html in
            html.paragraph(list.words, style: "lead")
            for entry in list.questions { html.caseQuestion(entry, isDoctor: isDoctor) }
            guard list.total - skipped > CaseQuestions.pageSize else { return }
            let next = skipped + CaseQuestions.pageSize
            html.buttonRow("Newer results", "\(PublicHealthPages.questions)?offset=\(next)")
        }
    }
}

extension HTML {
    fileprivate mutating func caseQuestion(_ entry: CaseQuestions.Entry, isDoctor: Bool) {
        section(entry.title, id: "question-\(entry.id)") { html in
            for line in entry.lines { html.element("p", line) }
            if let record = entry.record { html.paragraph(record, style: "quiet") }
            if isDoctor, let id = entry.chart {
                html.buttonRow("Open the chart", "/patients/\(id)")
            }
            guard entry.result != nil else { return }
            html.element("div", [("class", "buttons")]) { html in
                for (label, answer) in [("A case: report it", "true"), ("No case", "false")] {
                    html.postButton(
                        label, action: PublicHealthPages.questions + "/decide",
                        values: ["question": entry.id, "case": answer])
                }
            }
        }
    }
}

extension CaseQuestions.Entry {
    var title: String {
        "\(condition ?? "Possible case"): \(patient ?? record ?? "unnamed patient")"
    }

    var lines: [String] {
        let advice =
            chart.map { "A doctor must open Patient/\($0) with a reason, or break the glass." }
            ?? (record == nil ? "A privacy officer can name the patient." : "A doctor must decide.")
        return result ?? [advice]
    }
}

extension CaseQuestions.Page {
    var words: String {
        "Results that wait for a decision: \(total)."
            + (withheld == 0 ? "" : " Not shown, because you may not read them: \(withheld).")
    }
}
