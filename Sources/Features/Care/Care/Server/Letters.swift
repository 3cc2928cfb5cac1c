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
        var named = try await care.patient(of: record)
        if let merged = named, merged.isReplaced {
            named = try await care.localPatient(for: merged) ?? merged
        }
        let patient = named?.nameAndBirth
        let void = record.reading.mistake ?? record.reading.ending(nowMs: nowMs)
        return { html in
            html.styleSheet("care.css")
            html.letter(title, from: sender, isOnScreen: isOnScreen) { html in
                if let void {
                    html.paragraph(
                        localized("Not valid: \(translated(void))"), style: "alert grave")
                }
                html.facts([(localized("Patient"), patient)] + facts)
                body(&html)
            }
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
            for text in note.notes { html.paragraph(text, style: "typed") }
            html.paragraph(note.json.references("author").first?.display ?? "", style: "signature")
        }
        return await page(title: note.reading.shownTitle) { html in
            html.element("p", [("class", "buttons")]) { $0.printButton(localized("Print")) }
            sheet(&html)
        }
    }

    /// The current allergies and medicines at all members, if exportable and not sensitive.
    private func essentials(of request: CareRecord) async throws -> [CareRecord] {
        guard let patient = try await care.patient(of: request) else { return [] }
        let allergies = try await care.search("AllergyIntolerance", [("patient", patient.id)])
            .filter {
                ClinicalState.isCurrent(allergy: $0.json)
            }
        let medicines = try await MedicationList(of: patient.stored.row.record, in: reader).current
            .filter { $0.reportedStop == nil }.map { try CareRecord($0.stored) }
        // Only a referral with a summary has a note.
        return try (allergies + (request.json["note"] == nil ? [] : medicines)).filter {
            try !$0.isSensitive
                && records.index.found(record: $0.stored.row.record).map(reader.mayExport) == true
        }
    }

    /// A referral with its attachments, for the printer only.
    func referralLetter(_ request: CareRecord, attaching attached: [CareRecord]) async throws
        -> PageSection
    {
        let attached =
            try await essentials(of: request).filter {
                !attached.map(\.reference).contains($0.reference)
            } + attached
        let held = try await reader.holds(among: attached.map(\.stored.row))
        var lines = [(String, String?)]()
        for record in attached where record.reading.mistake == nil {
            let reading = try await Reading(
                resource: reader.forPeople().opened(record.stored.row).parsed())
            let state =
                held[record.stored.row.record]?.caveat ?? reading.ending(nowMs: nowMs)
            let kind =
                MedicationList.types.contains(record.type)
                ? "Medicine"
                : ["AllergyIntolerance": "Allergy", "Condition": "Problem"][record.type]
            let reactions = record.json.items("reaction").flatMap { $0.items("manifestation") }
                .compactMap(\.concept)
            let parts = [
                reading.diagnosisTitle, state,
                record.json["criticality"]?.string == "high" ? "high risk" : nil,
                DosageText.shown(record.json) ?? reading.finding,
                kind == nil ? LocalTime.words(reading.time.start) : nil,
            ]
            lines.append(
                (
                    kind ?? Reading.words(record.type),
                    (parts.compactMap(\.self) + reactions + record.notes).joined(separator: " · ")
                ))
        }
        let facts: [(String, String?)] = [
            ("Date", LocalTime.words(request.reading.time.start)),
            (
                "To",
                request.json.references("performer").compactMap(\.display).joined(separator: ", ")
            ),
            ("Priority", request.json["priority"]?.string), ("Subject", request.reading.title),
        ]
        return try await letter("Referral letter", about: request, facts, isOnScreen: false) {
            html in
            html.paragraph(request.reading.finding ?? "", style: "typed")
            html.facts(lines)
            html.paragraph(
                "This list may be incomplete. Ask the patient about allergies and "
                    + "medicines.",
                style: "quiet")
            html.paragraph(request.json.reference("requester")?.display ?? "", style: "signature")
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
