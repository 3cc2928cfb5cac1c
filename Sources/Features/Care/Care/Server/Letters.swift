import CairnKit

/// Renders printable letters, such as a referral or a document from the chart.
struct Letters: CareHandler {
    let care: CareReader

    /// A printable letter about a record's patient, from the member that holds the record.
    func letter(
        _ title: String, about record: CareRecord, _ facts: [(String, String?)],
        isOnScreen: Bool = true, _ body: @escaping PageSection
    ) async throws -> PageSection {
        let sender =
            try care.staff.memberName(record.stored.sidecar.origin?.custodian ?? caller.member)
            ?? ""
        let letterhead = try record.isCopy ? [] : handlers.letterhead()
        let named = try await care.patient(of: record)
        let patient = named?.nameAndBirth
        let void = record.reading.mistake ?? record.reading.ending(nowMs: nowMs)
        return { html in
            html.styleSheet("care.css")
            html.letter(title, from: sender, letterhead: letterhead, isOnScreen: isOnScreen) {
                html in
                if let void {
                    html.paragraph(
                        localized("Not valid: \(translated(void))"), style: "alert grave")
                }
                html.facts([(localized("Patient"), patient)] + facts)
                body(&html)
            }
        }
    }

    /// A discharge letter is plain text. A part's heading is a first line that is no sentence.
    private static func writeParts(_ text: String, _ html: inout HTML) {
        for part in text.split(separator: "\n\n") {
            let lines = part.split(separator: "\n", maxSplits: 1).map { String($0) }
            let hasHeading = lines.count == 2 && !lines[0].contains { ".:".contains($0) }
            if hasHeading { html.element("h3", lines[0]) }
            html.paragraph(hasHeading ? lines[1] : String(part), style: "typed")
        }
    }

    /// GET /care/documents/{id}
    func documentPage() async throws -> Response {
        try requireNoQuery()
        let note = try await care.read("DocumentReference", call.resourceID(0))
        let sheet = try await letter(
            note.reading.shownTitle, about: note,
            [(localized("Date"), LocalTime.words(note.reading.time.start))]
        ) { html in
            let hasParts = note.json.identifiers.contains { $0.system == VisitSummary.letterSystem }
            for text in note.notes {
                if hasParts {
                    Self.writeParts(text, &html)
                } else {
                    html.paragraph(text, style: "typed")
                }
            }
            html.paragraph(note.json.references("author").first?.display ?? "", style: "signature")
        }
        return await page(title: note.reading.shownTitle) { html in
            html.element("p", [("class", "buttons")]) { $0.printButton(localized("Print")) }
            sheet(&html)
        }
    }

    /// A referral with its attachments, for the printer, and what it lacks, for the screen. One
    /// that goes on paper is on the screen too.
    func referralLetter(
        _ request: CareRecord, about patient: CareRecord, attaching attached: [CareRecord]
    ) async throws -> PageSection {
        let notes = request.json.items("note").compactMap { $0["text"]?.string }
        let essentials = try await Essentials(
            of: patient, chosen: attached.map(\.reference),
            withMedicines: !notes.isEmpty && notes != [RequestKind.nothingAttached], care)
        var lines = [(String, String?)]()
        var objected = [String]()
        for record in attached
        where record.reading.mistake == nil && !Essentials.lists(record, nowMs: nowMs) {
            let reading = try await Reading(
                resource: reader.forPeople().opened(record.stored.row).parsed())
            guard try care.mayPassOn(record.stored) else {
                objected.append(try care.withheld(reading.diagnosisTitle, record.stored))
                continue
            }
            let kind =
                MedicationList.types.contains(record.type)
                ? localized("Medicine") : RequestPage.kind(of: record)
            let parts = [
                reading.diagnosisTitle, reading.ending(nowMs: nowMs),
                DosageText.shown(record.json) ?? reading.finding, record.stored.gap,
                kind == nil ? LocalTime.words(reading.time.start) : nil,
            ]
            lines.append(
                (
                    kind ?? Reading.words(record.type),
                    (parts.compactMap(\.self) + record.notes).joined(separator: " · ")
                ))
        }
        if notes.contains(where: { $0.contains(RequestKind.notAttached("problems")) }) {
            lines.append(
                (localized("Problems"), localized("Some are not listed. Ask the patient.")))
        }
        if !objected.isEmpty {
            lines.append((localized("Attachments"), localized("Some are withheld.")))
        }
        let facts: [(String, String?)] = [
            (localized("Date"), LocalTime.words(request.reading.time.start)),
            (localized("Referred to"), request.recipient),
            (localized("Priority"), request.isUrgent ? localized("Urgent") : nil),
            (localized("Subject", context: "topic"), request.reading.title),
        ]
        let sheet = try await letter(
            localized("Referral letter"), about: request, facts, isOnScreen: request.isOnPaper
        ) { html in
            html.paragraph(request.reading.finding ?? "", style: "typed")
            html.facts(lines)
            essentials.write(&html)
            html.paragraph(request.json.reference("requester")?.display ?? "", style: "signature")
        }
        return { html in
            essentials.writeMissing(with: objected, &html)
            sheet(&html)
        }
    }
}

extension EntryForm {
    static let sickNote = EntryForm(
        name: "certificate", label: translatable("Sick note"), title: translatable("Sick note"),
        roles: CareRoles.doctors,
        next: { "/care/documents/\($0.fhirID)" },
        fields: { chart in
            [
                Field(
                    "first", localized("First day"), .date, isRequired: true,
                    initial: try await chart.handler.today()),
                Field("last", localized("Last day"), .date, isRequired: true),
                Field(
                    "remark", localized("Comment"),
                    hint: localized("The employer or school reads this. No diagnosis is printed.")),
            ]
        },
        entries: { chart, values in
            guard let first = values["first"], let last = values["last"], first <= last else {
                throw FormError("last", localized("This must not be before the start."))
            }
            if (LocalTime(last)?.ms ?? 0) - (LocalTime(first)?.ms ?? 0) > Duration.days(92).signedMs
            {
                chart.confirm([localized("This is longer than three months.")])
            }
            let from = Local.date(first)
            let to = Local.date(last)
            let sentence = localized("Unfit for work or school from \(from) to \(to) inclusive.")
            let text = ([sentence] + values.list("remark")).joined(separator: "\n")
            return [
                .creating(
                    "DocumentReference",
                    try chart.note(text, code: nil, type: localized("Sick note"), values))
            ]
        })
}
