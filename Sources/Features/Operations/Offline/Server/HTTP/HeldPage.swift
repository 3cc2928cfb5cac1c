import CairnKit

/// GET /outbox
extension OutboxHandler {
    func heldPage() async throws -> Response {
        try requireNoQuery()
        let report = try await report()
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
        return await page(title: "Held writes") { html in
            html.paragraph(
                report.held == 0
                    ? "Nothing is held. A write made offline appears here if its author was "
                        + "revoked or its patient erased before it reached the ledger."
                    : "These were saved while the site was offline, and stay off the ledger until "
                        + "you decide. Ask a clinician to check them in the chart.", style: "lead")
            html.element("p", [("role", "status"), ("id", "state")], "")
            for one in report.withdrawals {
                guard let refusal = one.refusal else { continue }
                html.section("A patient's decision must be signed again", id: "c-\(one.consent)") {
                    $0.element(
                        "p",
                        "The ledger refused it (\(refusal)), so it applies only at this site. "
                            + (one.isObjection
                                ? "Repeat the objection, then end this one with a witness:"
                                : "Two staff members can withdraw the consent for the patient:"))
                    $0.element("code", "cairn consent end \(one.consent) --witness WALLET")
                }
            }
            for (place, one) in report.revocations.enumerated() {
                guard let refusal = one.refusal else { continue }
                html.section("A revocation must be signed again", id: "r-\(place)") {
                    $0.element(
                        "p",
                        "The ledger refused it (\(refusal)), so it applies only at this site. "
                            + "Ask an administrator to run:")
                    $0.element("code", one.command)
                }
            }
            for write in report.writes { html.held(write) }
            if report.held > report.writes.count {
                html.paragraph(
                    "These are the oldest \(report.writes.count) of \(report.held).", style: "quiet"
                )
            }
            stamping.write(&html)
            html.script("outbox.js")
        }
    }
}

extension HTML {
    fileprivate mutating func held(_ write: ListedWrite) {
        let types = Dictionary(grouping: write.records) { String($0.prefix { $0 != "/" }) }
        let kinds = types.sorted { $0.key < $1.key }.map { type, all in
            Reading.words(type) + (all.count > 1 ? " (\(all.count))" : "")
        }
        section(kinds.isEmpty ? "Write" : kinds.joined(separator: ", "), id: "w-\(write.id)") {
            html in
            html.facts([
                ("Why it is held", write.explanation),
                ("Patient", write.patients.joined(separator: ", ")),
                ("Author", write.authorName ?? "Person \(write.author)"),
                ("Written", FHIRTime.minute(Int64(clamping: write.writtenMs))),
            ])
            if write.isReleasable {
                html.element("p", [("class", "buttons")]) {
                    $0.element(
                        "button", [("class", "first"), ("data-release", "\(write.id)")],
                        "Sign and release")
                }
            }
            html.element("details") { html in
                html.element("summary", "Discard")
                let later = " Later writes that are destroyed with it: \(write.dependents)."
                html.element(
                    "p",
                    "This destroys the write and cannot be undone. Connected systems, such as a "
                        + "laboratory's, may already have it and are not told: have a clinician "
                        + "cancel or correct it in the chart first."
                        + (write.dependents > 0 ? later : ""))
                html.element(
                    "button",
                    [
                        ("class", "plain"), ("data-discard", "\(write.id)"),
                        ("data-dependents", "\(write.dependents)"),
                    ], "Sign and discard")
            }
        }
    }
}
