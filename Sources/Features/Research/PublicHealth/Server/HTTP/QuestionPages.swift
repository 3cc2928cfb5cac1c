import CairnKit

/// The results that wait for a decision.
extension PublicHealthHandler {
    func questions() async throws -> CaseQuestions.Page {
        try await node.caseQuestions.page(offset: offset(), for: reader)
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
        return await page(title: "Possible cases") { html in
            html.paragraph(list.words, style: "lead")
            for entry in list.questions { html.caseQuestion(entry) }
            guard list.total - skipped > CaseQuestions.pageSize else { return }
            let next = skipped + CaseQuestions.pageSize
            html.buttonRow("Newer results", "\(PublicHealthPages.questions)?offset=\(next)")
        }
    }
}

extension HTML {
    fileprivate mutating func caseQuestion(_ entry: CaseQuestions.Entry) {
        section(entry.title, id: "question-\(entry.id)") { html in
            guard let lines = entry.result else {
                return html.paragraph("A doctor who may read it must decide.", style: "quiet")
            }
            for line in lines { html.element("p", line) }
            html.paragraph(entry.record, style: "quiet")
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
    var title: String { condition.map { "\($0): \(patient ?? "unnamed patient")" } ?? record }
}

extension CaseQuestions.Page {
    var words: String {
        "Results that wait for a decision: \(total)."
            + (withheld == 0 ? "" : " Not shown, because you may not read them: \(withheld).")
    }
}
