import CairnKit

/// GET /corrections: open requests, one's own requests, and corrections of what one has read.
extension CorrectionHandler {
    func correctionsPage() async throws -> Response {
        try requireOnlyPages()
        let reader = try reader
        let caller = try caller
        let waiting = try await waitingRequests(reader)
        let own = try await ownRequests(reader)
        let events = try await node.access.corrections.events(readBy: caller.person)
        let corrected = try await workPage(of: events, "corrected") { try await item($0, reader) }
        return await page(title: localized("Corrections")) { html in
            if caller.roles.contains(where: Permissions.authors.contains) {
                html.section(
                    "Requests from patients", id: "requests", listing: waiting,
                    empty: "No request is waiting for an answer.")
            }
            if caller.speaksForPatients {
                html.section(
                    localized("Your requests"), id: "own-requests", listing: own,
                    empty: localized(
                        """
                        You have made no requests. If a record is wrong, open it and choose \
                        “Request a correction”.
                        """
                    ))
            }
            html.section(
                localized("Corrected after you read it"), id: "corrected", listing: corrected,
                empty: localized("Nothing that you read was corrected in the last 30 days."))
        }
    }

    private func waitingRequests(_ reader: RecordReader) async throws -> WorkPage {
        let waiting = try await node.access.correctionRequests.waiting(for: reader)
        return try await workPage(of: waiting, "requests") { request, row in
            let heading = try await RecordHeading(record: row.record, reader)
            return WorkItem(
                heading?.title ?? Reading.words(row.type),
                path: "/corrections/requests/\(request.id)",
                detail: RecordHeading.line([heading?.patient, request.asked]))
        }
    }

    /// The open requests, then the answers, each with the newest first.
    private func ownRequests(_ reader: RecordReader) async throws -> WorkPage {
        let (open, answers) = try await node.access.correctionRequests.own(reader)
        return try await workPage(of: Array(0..<open.count + answers.count), "own-requests") {
            $0 < open.count
                ? try await item(open[open.count - 1 - $0], reader)
                : try await item(answer: answers[$0 - open.count], reader)
        }
    }

    private func item(_ request: CorrectionRequest, _ reader: RecordReader) async throws -> WorkItem
    {
        let heading = try await RecordHeading(record: request.record, reader)
        let keeper = try records.state.record(request.record).flatMap { Identifier($0.custodian) }
        let parts = [
            request.content.text.isEmpty ? nil : "“\(request.content.text)”", request.asked,
            try keeper.map {
                let name = try node.access.name(ofMember: $0)
                return request.isUnsent
                    ? localized("For \(name)", context: "recipient")
                    : localized("With \(name)", context: "recipient")
            },
        ]
        return WorkItem(
            heading?.title ?? localized("A record"), path: heading?.path,
            detail: RecordHeading.line(parts),
            badge: request.isUnsent ? localized("Not delivered yet") : localized("Waiting"))
    }

    private func item(answer found: FoundRecord, _ reader: RecordReader) async throws -> WorkItem {
        let task = try await reader.read(type: "Task", id: found.row.fhirID).parsed()
        var heading: RecordHeading?
        if case .relative(let type, let id, _)? = task.reference("focus")?.target {
            heading = try await RecordHeading(try reader.referenced(type: type, id: id), reader)
        }
        let outcome = localized(key: task["businessStatus"]?.concept ?? translatable("Answered"))
        let day = Local.day(found.row.lastUpdatedMs)
        let answer =
            task.reference("owner")?.display.map { localized("\(outcome) by \($0) on \(day)") }
            ?? localized("\(outcome) on \(day)", context: "outcome, date")
        let reason = task["statusReason"]?.concept.map { ": \($0)" } ?? ""
        let parts = [task["description"]?.filled.map { "“\($0)”" }, answer + reason]
        return WorkItem(
            heading?.title ?? localized("A record"), path: heading?.path,
            detail: RecordHeading.line(parts),
            badge: task["status"]?.string == "rejected"
                ? localized("Declined") : localized("Corrected"))
    }

    /// Describes a corrected record using only what the reader may see now.
    private func item(_ event: CorrectionLog.Event, _ reader: RecordReader) async throws -> WorkItem
    {
        let heading = try await RecordHeading(record: event.record, reader)
        let patient = try reader.corrections.readable(Identifier(hex: event.entry.patient))
        let keeper = try node.access.name(ofMember: event.custodian)
        let readMs = event.readers[reader.request.caller.person] ?? 0
        let parts = [
            try await reader.corrections.name(ofPatient: patient),
            localized("Corrected on \(Local.day(Int64(clamping: event.entry.atMs))) at \(keeper)"),
            localized("You read it on \(Local.day(Int64(clamping: readMs)))"),
        ]
        let badges: [Correction: String] = [
            .amend: localized("Amended"), .error: localized("Entered in error"),
            .move: localized("Belongs to another patient"),
        ]
        let isExplained = heading != nil || event.entry.correction == .move && patient != nil
        return WorkItem(
            heading?.title ?? localized("A record that you can no longer see"), path: heading?.path,
            detail: RecordHeading.line(parts),
            badge: isExplained ? badges[event.entry.correction] : nil,
            isUrgent: event.entry.correction != .amend)
    }
}

extension CorrectionRequest {
    /// When it was made, in words.
    var asked: String { localized("Requested on \(Local.day(Int64(clamping: content.atMs)))") }
}
