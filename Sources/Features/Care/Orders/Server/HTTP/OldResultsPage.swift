import CairnKit

/// Critical results that arrived long after their date.
extension OrderHandler {
    /// GET /old-results
    func oldResultsPage() async throws -> Response {
        try requireOnlyPages()
        let all = try await node.oldResults.all()
        let isDoctor = caller.holds(.practitioner)
        let readable = try isDoctor ? all.filter(reader.mayRead) : []
        var seen = [String]()
        let list = try await workPage(of: readable, "old") { found in
            guard let part = try await readableParts([found]).first else {
                return WorkItem("A result cannot be read", path: nil)
            }
            seen.append(part.key)
            return try await line(ofOld: part)
        }
        let withheld = try caller.holds(.privacyOfficer) ? node.oldResults.withheld(among: all) : []
        let hidden = try await workPage(of: withheld, "withheld") { found in
            let sinceMs = UInt64(clamping: found.row.lastUpdatedMs)
            return try await line(
                of: WithheldResults.Item(found: found, sinceMs: sinceMs, told: [:]))
        }
        let isComplete = node.oldResults.isComplete
        return await page(title: "Critical results with an old date") { html in
            html.paragraph(
                "Awaiting review: \(all.count). Are all history, or is one late or misdated?",
                style: "lead")
            if !isComplete { html.paragraph("Some results cannot be read.", style: "alert") }
            if isDoctor, readable.count < all.count {
                html.paragraph(
                    "Not shown to you: \(all.count - readable.count). Results of patients whom you "
                        + "do not treat follow page by page. A privacy officer sees here whose "
                        + "results no doctor may read.", style: "quiet")
            }
            html.section("Latest arrivals first", id: "old", listing: list)
            if !seen.isEmpty {
                html.postButton(
                    "Acknowledge all on this page", action: "/old-results/acknowledge",
                    values: ["seen": seen.joined(separator: ",")], isPrimary: true)
            }
            html.section("Hidden from every doctor", id: "withheld", listing: hidden)
        }
    }

    private func line(ofOld part: ResultPart) async throws -> WorkItem {
        let patient = try await patient(part.patientID).map(OrderHandler.label)
        let detail: [String?] = [
            patient ?? "Patient not available", part.finding,
            part.resource.clinicalDate.map { "dated \(Local.date($0.text))" },
            "arrived \(age(part.stored.row.lastUpdatedMs))",
        ]
        return WorkItem(
            part.title, path: part.path, detail: detail.compactMap(\.self).joined(separator: " · "),
            badge: part.interpretation.word)
    }

    /// POST /old-results/acknowledge. A result that has changed since it was shown stays listed.
    func acknowledgeOldResults() async throws -> Response {
        try requireNoQuery()
        let values = try await FormValues(call)
        let seen = Set((values["seen"] ?? "").split(separator: ",").map(String.init))
        guard (1...ListPage.rowsMax).contains(seen.count) else {
            throw NodeError(
                .badRequest, "the form must name the results of one page",
                hint: "reload the page and review it")
        }
        let named = try await node.oldResults.all().filter { seen.contains(ResultPart.key($0.row)) }
        for part in try await readableParts(named) { try await storeAcknowledgement(of: part) }
        try await node.oldResults.updateAccess()
        return .saved(next: OldResults.path)
    }
}
