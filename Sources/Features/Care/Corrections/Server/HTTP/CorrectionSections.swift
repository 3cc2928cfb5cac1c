package import CairnKit

extension CorrectionsFeature: PageContributor {
    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        caller.holds(.practitioner) || caller.speaksForPatients
            ? [PageLink(localized("Corrections"), "/corrections", .care)] : []
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        let handler = CorrectionHandler(context: RouteContext(handlers, call))
        return switch slot {
        case .home: try await handler.correctionsAtHome()
        case .record(let stored, _): try await handler.corrections(of: stored)
        case .patientActions(let patient): try await handler.detailsButton(patient)
        case .patient: nil
        }
    }
}

/// What the console's own pages show of corrections.
extension CorrectionHandler {
    /// How many requests a home page lists. A link leads to the rest.
    private static let requestsAtHome = 5
    /// How long a home page mentions a correction.
    private static let newsMs = Duration.days(7).ms

    /// It opens no record, so that a visit to the home page is in no patient's access log.
    fileprivate func correctionsAtHome() async throws -> PageSection? {
        let caller = try caller
        guard caller.member == node.identity.member,
            caller.roles.contains(where: Permissions.readers.contains),
            await node.access.correctionRequests.store.gate.isOpen()
        else { return nil }
        let reader = try reader
        let requests = node.access.correctionRequests
        let waiting = try await requests.waiting(for: reader)
        var items = waiting.prefix(Self.requestsAtHome).map { request, row in
            WorkItem(
                "A patient requests a correction", path: "/corrections/requests/\(request.id)",
                detail: RecordHeading.line([Reading.words(row.type), request.asked]), badge: "Open")
        }
        let sinceMs = clock() - Self.newsMs
        let corrected = try await node.access.corrections.events(readBy: caller.person)
        let counts = [
            ("More requests", "requests", waiting.count - items.count, "waiting"),
            (
                localized("Your correction requests"), "own-requests",
                try requests.answers(to: reader).count { $0.row.lastUpdatedMs >= sinceMs },
                translatable("answered in the last 7 days")
            ),
            (
                localized("Corrected after you read it"), "corrected",
                corrected.count { $0.noticedMs >= sinceMs }, translatable("in the last 7 days")
            ),
        ]
        for (title, id, count, words) in counts where count > 0 {
            items.append(
                WorkItem(
                    title, path: "/corrections#\(id)", detail: "\(count) \(localized(key: words))"))
        }
        guard !items.isEmpty else { return nil }
        return { $0.section(localized("Corrections"), id: "corrections", listing: items) }
    }

    fileprivate func detailsButton(_ patient: StoredVersion) async throws
        -> PageSection?
    {
        let path = "/corrections/\(patient.row.reference)"
        if try reader.corrections.mayCorrect(patient.row) {
            return { $0.linkButton(localized("Amend details"), path + "/amend") }
        }
        guard try await mayRequestCorrection(of: patient, try caller) else {
            return nil
        }
        return { $0.linkButton(localized("Correct personal details"), path + "/request") }
    }

    /// A record's corrections with reason and author, its open requests, and what the caller can
    /// do.
    fileprivate func corrections(of stored: StoredVersion) async throws
        -> PageSection?
    {
        let reader = try reader
        let caller = try caller
        let row = stored.row
        guard !Correction.all(for: row.type).isEmpty else { return nil }
        let provenances = row.version > 1 ? try await reader.corrections.provenances(of: [row]) : []
        let history = try provenances.reversed().compactMap(CorrectionNote.init)
        let mayCorrect = try reader.corrections.mayCorrect(row)
        guard await node.access.correctionRequests.store.gate.isOpen() else { return nil }
        let requests = try await node.access.correctionRequests.unanswered {
            $0.record == row.record && (mayCorrect || $0.person == caller.person)
        }
        if mayCorrect { try reader.corrections.noteRead(of: requests) }
        let mayRequest = try await mayRequestCorrection(of: stored, caller) && requests.isEmpty
        let isRetracted = try stored.parsed().isEnteredInError
        let keeper = try stored.sidecar.origin.flatMap {
            caller.speaksForPatients ? nil : try node.access.name(ofMember: $0.custodian)
        }
        guard mayCorrect || mayRequest || keeper != nil || history.count + requests.count > 0
        else { return nil }
        return { html in
            html.element("section", [("id", "record-corrections")]) { html in
                html.element("h3", localized("Corrections"))
                for note in history { note.write(&html) }
                for request in requests {
                    request.write(&html)
                    guard mayCorrect else { continue }
                    html.element("p") {
                        $0.link(localized("Answer"), "/corrections/requests/\(request.id)")
                    }
                }
                if mayCorrect { html.correctionButtons(row, isRetracted: isRetracted) }
                if mayRequest {
                    html.buttonRow(
                        localized("Request a correction"), "/corrections/\(row.reference)/request")
                }
                guard let keeper else { return }
                html.paragraph(localized("Only \(keeper) can correct this record."), style: "quiet")
            }
        }
    }
}

/// One correction in a record's panel.
private struct CorrectionNote {
    let correction: Correction
    let author: String
    let atMs: Int64
    let reason: String

    /// `nil` for a Provenance that names somebody other than its signer: any author can write one.
    init?(_ stored: StoredVersion) throws {
        let provenance = try stored.parsed()
        let who = provenance["agent"]?.first?.reference("who")
        let person = who?.identifier?.value.flatMap { Identifier(hex: $0) }
        let signers = stored.sidecar.earlierAuthors + [stored.sidecar.author]
        // A copy does not say who wrote its earlier versions.
        let isUnknown = stored.sidecar.origin != nil && stored.row.version > 1
        let activity = provenance["activity"]
        guard let person, isUnknown || signers.contains(person),
            let kind = Correction.allCases.first(where: { activity?.hasCode([$0.rawValue]) == true }
            )
        else { return nil }
        correction = kind
        author = who?.display ?? "person \("\(person)".prefix(8))"
        atMs = provenance["recorded"]?.string.flatMap(Instant.parse) ?? stored.row.lastUpdatedMs
        reason = provenance["reason"]?.concept ?? ""
    }

    func write(_ html: inout HTML) {
        html.facts([
            (
                Local.day(atMs),
                localized("\(localized(key: correction.outcome)) by \(author): \(reason)")
            )
        ])
    }
}
