import ConsoleKit
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import Studies
import StudiesContract

/// A trial's page, where a patient reads the protocol and answers their invitation.
extension TrialHandler {
    func trialPage() async throws -> Response {
        let trial = try await trial()
        let (study, report) = (trial.study, try await report(trial))
        let text = try node.trials.file(of: study).text
        return await page(title: study.title) { html in
            html.styleSheet("trials.css")
            html.paragraph(study.purpose, style: "lead")
            html.paragraph("\(report.sponsor) · \(report.label)", style: "quiet")
            if Screening.mayScreen(caller, for: trial) {
                html.element("p") {
                    $0.linkButton(
                        "Find candidates", study.trialPath + "/candidates", isPrimary: true)
                }
            }
            for own in report.invitations {
                html.section("\(own.status.label): \(own.name)", id: "invitation-\(own.patient)") {
                    invitation(own, trial, &$0)
                }
            }
            html.section("Protocol", id: "protocol") { file(text, study, &$0) }
            html.section("Details", id: "details") { details(report, &$0) }
        }
    }

    private func invitation(_ own: PatientReport, _ trial: Trial, _ html: inout HTML) {
        html.element("p", [("class", "typed")]) { html in
            let by = own.invitedBy ?? ""
            html.text(own.status == .invited ? "Invited by \(by) on " : "\(own.status.label) on ")
            html.time(ms: own.time.flatMap(Instant.parse) ?? 0)
            html.text(". Taking part is your choice, and you can withdraw at any time. ")
            html.text("Your care stays the same either way.")
            if own.status == .invited { html.text(" Read the protocol below first.") }
        }
        // The Research page's own route prepares the signature.
        let (sign, id) = ("/patients/\(own.patient)/research", "\(trial.study.id)")
        html.element("div", [("class", "buttons")]) { html in
            if own.status == .enrolled {
                html.postButton(
                    "Withdraw", action: sign, values: ["answer": "withdraw", "study": id])
            } else if trial.isOpen {
                html.postButton(
                    "Enrol", action: sign, values: ["answer": "enrol", "study": id],
                    isPrimary: own.status == .invited)
            }
            guard own.status == .invited else { return }
            html.postButton(
                "Decline", action: trial.study.trialPath + "/decline",
                values: ["patient": own.patient])
        }
    }

    private func file(_ text: String?, _ study: Study, _ html: inout HTML) {
        html.element("p", [("class", "quiet typed")]) { html in
            html.text("This is the protocol that was recorded on the ledger on ")
            html.time(ms: Int64(study.entry.proposedMs))
            html.text(", before anybody could enrol. Its digest was checked just now.")
        }
        if let text { html.element("div", [("class", "typed protocol")], text) }
        html.element("p") {
            $0.linkButton("Download the protocol", "/api/v1\(study.trialPath)/protocol")
        }
    }

    private func details(_ report: TrialReport, _ html: inout HTML) {
        let facts: KeyValuePairs = [
            "Inclusion criteria": report.criteria, "Exclusion criteria": report.exclude,
            "Protocol, SHA-256": [report.protocolDigest],
        ]
        html.element("dl", [("class", "facts criteria")]) { html in
            for (name, values) in facts where !values.isEmpty {
                html.element("dt", name)
                html.element("dd") { html in for value in values { html.element("code", value) } }
            }
        }
        html.element("p") { $0.linkButton("The study and its approvals", "/studies/\(report.id)") }
    }

    func declineButton() async throws -> Response {
        let trial = try await trial()
        try await decline(trial, for: FormValues(call)["patient"])
        return .saved(next: trial.study.trialPath)
    }
}
