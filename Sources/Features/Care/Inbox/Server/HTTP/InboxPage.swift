import BreakGlass
import CairnKit

/// GET /inbox: the items that await the caller's action, and recent events that concern the caller.
/// Mails link here for people who do not have the `cairn` command.
extension InboxHandler {
    /// Of one page. A line opens only its patient's name.
    private static let linesMax = 200
    /// All reads make one line, as do all refusals and all writes, so few are counted.
    private static let latestMax = 50

    func ownInbox() async throws -> Response {
        try parameters.requireOnly(["page"])
        let reader = try reader
        let notices = try await NoticeReader(reader).unaudited(
            sinceMs: nil, latestMax: Self.latestMax)
        let all = try InboxLine.all(notices, node.access.recordNoticeSources) {
            try address(ofRecord: $0)
        }
        let (shown, part) = try listPage(of: all, size: Self.linesMax)
        try NoticeReader(reader).note(
            told: shown.map { Notice(kind: $0.kind, atMs: $0.lastMs, about: $0.about) })
        var lines = shown
        try await namePatients(&lines, reader)
        for (place, line) in lines.enumerated() where line.isBreakGlass {
            lines[place].patient = await FailureLog.attempt("naming a break-glass patient") {
                try await self.patients(ofBreakGlass: line, reader)
            }
        }
        let patients = try reader.request.own.compactMap { try node.reference(ofSubject: $0) }
            .sorted()
        return await page(title: localized("Inbox"), kind: "inbox") { html in
            html.paragraph(
                lines.isEmpty
                    ? localized(
                        "You have no pending tasks and no notifications from the last 30 days.")
                    : localized("Your pending tasks, and notifications from the last 30 days."),
                style: "lead")
            html.element("ul", [("id", "notices")]) { html in
                for line in lines { line.write(to: &html) }
            }
            html.pager(part, at: "/inbox")
            html.element("p") { html in
                for patient in patients {
                    let id = patient.dropFirst("Patient/".count)
                    html.link(
                        patients.count == 1
                            ? localized("Access log") : localized("Access log of \(patient)"),
                        "/patients/\(id)/access")
                    html.text(" · ")
                }
                html.link(localized("Release requests"), "/releases")
                html.text(" · ")
                html.link(localized("Your keys"), "/keys")
            }
        }
    }

    /// Names a notice's patient if the caller may read both its record and the Patient. Notices
    /// themselves, which also go out by mail, name nobody.
    private func namePatients(_ lines: inout [InboxLine], _ reader: RecordReader) async throws {
        var names = [Identifier: String?]()
        for (place, line) in lines.enumerated() where line.address != nil {
            guard let found = try record(of: line), let subject = found.data.subject,
                try reader.judge(found, .read).decision.isPermitted
            else { continue }
            if names[subject] == nil { names[subject] = try await .some(label(subject, reader)) }
            lines[place].patient = names[subject] ?? nil
        }
    }

    /// The patient of a break-glass access is named only to the clinician, the patient and those
    /// who trace accesses. As on the review page, administrators and supervisors do not learn the
    /// name.
    private func patients(ofBreakGlass line: InboxLine, _ reader: RecordReader) async throws
        -> String?
    {
        guard let id = Digest(hex: line.about) else { return nil }
        var names = [String?]()
        for subject in try await services[EmergencyPatients.self].subjects(of: id, node.access) {
            if line.kind == .emergencyReviewed || reader.request.own.contains(subject) {
                names.append(try await label(subject, reader))
            } else if reader.request.caller.roles.contains(where: Permissions.tracers.contains) {
                let rows = try records.index.records(ofSubject: subject, type: "Patient")
                let traced = try await handlers.tracedPatients(rows.filter { !$0.deleted }, call)
                names.append(traced.first?.name)
            }
        }
        let known = Set(names.compactMap(\.self)).sorted()
        return known.isEmpty ? nil : known.joined(separator: "; ")
    }

    private func label(_ subject: Identifier, _ reader: RecordReader) async throws -> String? {
        guard let id = try node.reference(ofSubject: subject)?.dropFirst("Patient/".count),
            let found = try reader.referenced(type: "Patient", id: String(id))
        else { return nil }
        do {
            let patient = try await reader.opened(found.row).parsed()
            let born = patient["birthDate"]?.filled.map {
                ", " + localized("born \(Local.date($0))")
            }
            return (patient["name"]?.humanName ?? localized("Unnamed patient")) + (born ?? "")
        } catch is NodeError {
            return localized("Patient not available")
        }
    }

    /// A notice names its record by `Type/id`, by its ledger id, or by an id whose type is implied.
    private func record(of line: InboxLine) throws -> FoundRecord? {
        let parts =
            line.kind.aboutType.map { [$0, line.about] }
            ?? line.about.split(separator: "/").map(String.init)
        if parts.count == 2 { return try records.index.found(type: parts[0], fhirID: parts[1]) }
        // A correction gives the ledger id of a record that may now be another patient's.
        guard line.kind.isAwaited else { return nil }
        return try Identifier(hex: line.about).flatMap { try records.index.found(record: $0) }
    }

    /// The console path of a record; `nil` if its patient is not on this node.
    private func address(ofRecord reference: String) throws -> String? {
        guard let patient = try node.patient(ofRecord: reference) else { return nil }
        let page = "/patients/\(patient.dropFirst("Patient/".count))"
        return patient == reference ? page : "\(page)#\(reference)"
    }
}

/// One line of the inbox: an event that occurred once or several times.
struct InboxLine {
    let kind: Notice.Kind
    /// When the event last occurred, in ms since 1970.
    let lastMs: UInt64
    /// `Notice.about`.
    let about: String
    var patient: String?
    var count = 1
    /// The path of the page that shows the event.
    var address: String?
    /// The command that shows or answers the event, if no page does.
    var command: String?

    private var rank: Int { kind.urgency?.rawValue ?? .max }
    var isBreakGlass: Bool { BreakGlassFeature.noticeKinds.contains(kind) }

    /// The lines of an inbox. Notices that need an answer come first, one line each. There may be
    /// hundreds of others, so those without a page are grouped by kind.
    ///
    /// - Parameters:
    ///   - notices: the newest first.
    ///   - sources: provide the pages for their own notices.
    ///   - address: returns the console path of a record, given as `Type/id`.
    static func all(
        _ notices: [Notice], _ sources: [any RecordNoticeSource],
        address: (String) throws -> String?
    ) rethrows -> [InboxLine] {
        var awaited = [InboxLine]()
        var told = [InboxLine]()
        for notice in notices {
            var line = InboxLine(kind: notice.kind, lastMs: notice.atMs, about: notice.about)
            if let page = sources.compactMap({ $0.address(of: notice) }).first {
                line.address = page
                if notice.kind.isAwaited { awaited.append(line) } else { told.append(line) }
            } else if notice.kind == .arrived {
                let isHere = notice.about.contains("/")
                line.address = try isHere ? address(notice.about) : nil
                line.command = isHere ? "cairn get \(notice.about)" : "cairn share list"
                told.append(line)
            } else if let command = notice.kind.command {
                line.command = "\(command) \(notice.about)"
                awaited.append(line)
            } else if let place = told.firstIndex(where: {
                $0.kind == notice.kind && (!line.isBreakGlass || $0.about == notice.about)
            }) {
                told[place].count += 1
            } else {
                told.append(line)
            }
        }
        return awaited.sorted { $0.rank < $1.rank } + told
    }

    func write(to html: inout HTML) {
        html.element("li", rank == .max ? [] : [("class", "alert")]) { html in
            if rank != .max {
                html.status(localized("Critical"), isUrgent: true)
                html.text(" ")
            }
            html.element("strong", translatedTerm(kind.headline) + ".")
            html.text(patient.map { " \($0). " } ?? " ")
            if let address {
                html.link(localized("View"), address)
            } else if let command {
                html.element("code", command)
            }
            guard kind != .more else { return }
            html.element("p", [("class", "quiet")]) { html in
                html.text(
                    count == 1
                        ? localized("On", context: "before a date")
                        : localized("\(count) times, last on"))
                html.text(" ")
                // The page's script shows the time in the viewer's time zone.
                html.element("time", [("data-ms", "\(lastMs)")], "")
            }
        }
    }
}
