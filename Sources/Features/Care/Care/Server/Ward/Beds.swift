import CairnKit
import Orders
import Prescriptions

/// A Location, with the stay that occupies it. The caller may not be allowed to read the stay.
private typealias Bed = (location: CareRecord, name: String, stay: CareRecord?)

extension CareRecord {
    /// The Locations at which an Encounter's patient is now.
    var places: [String] {
        json.items("location").filter(\.isPresentPlace).compactMap {
            $0.reference("location")?.literal
        }
    }

    func locations(endingAt end: String?) -> [JSONObject] {
        json.items("location").map { place in
            guard place.isPresentPlace else { return JSONObject(copying: place) }
            let start = place["period"]?["start"]?.string
            let last = [LocalTime(start), LocalTime(end)].compactMap(\.self).max { $0.ms < $1.ms }
            return place.setting([
                "status": "completed", "period": JSONObject(["start": start, "end": last?.text]),
            ])
        }
    }
}

/// Keeps this member's active beds, since no search parameter tells them from other Locations.
struct ActiveBeds: WorklistRule {
    static let name = "beds"

    let records: Records

    func candidates() -> [IndexQuery] {
        [IndexQuery(type: "Location", clauses: [.status(["active"])])]
    }

    func follows(_ change: FoundRecord) -> Bool {
        change.row.type == "Location" && change.data.share == nil
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> CareRecord? {
        guard follows(found) else { return nil }
        let location = try CareRecord(await records.open(found.row, for: .rule))
        return location.json.isBed && location.json["status"]?.string == "active" ? location : nil
    }
}

/// Serves the ward's bed board and the page on which its beds are set up.
struct WardPages: CareHandler {
    let care: CareReader

    /// A large ward fits on one page.
    static let rowsMax = 100

    /// The ward's beds, and the stays that have no bed.
    fileprivate func ward() async throws -> (beds: [Bed], others: [CareRecord]) {
        let list = services[Worklist<ActiveBeds>.self]
        let locations = try await list.entries().map(\.item)
        guard list.isComplete else { throw CareReader.unreadable }
        let named = locations.map { ReferenceMatch(type: $0.type, id: $0.id) }
        let onWard = IndexClause.any([
            .token(parameter: "class", anyOf: [.anySystem(code: "IMP")]),
            .reference(parameter: "location", anyOf: named),
        ])
        let open = try await care.unaudited(
            "Encounter", [.status(StatusChange.visit.states), onWard])
        let occupants = Dictionary(open.flatMap { stay in stay.places.map { ($0, stay) } }) {
            first, _ in first
        }
        let beds: [Bed] = locations.map {
            ($0, $0.json["name"]?.filled ?? $0.id, occupants[$0.reference])
        }
        let placed = Set(beds.compactMap { $0.stay?.id })
        return (
            beds.sorted { ($0.name.count, $0.name) < ($1.name.count, $1.name) },
            open.filter { $0.isStay && !placed.contains($0.id) }
        )
    }

    /// Every open stay with the name of its bed. The caller may not be allowed to read it.
    func stays() async throws -> [(bed: String, stay: CareRecord)] {
        let (beds, others) = try await ward()
        return beds.compactMap { bed in bed.stay.map { (bed.name, $0) } }
            + others.map { (localized("No bed"), $0) }
    }

    /// GET /care/ward
    func wardPage() async throws -> Response {
        try parameters.requireOnly(["page"])
        let (beds, unplaced) = try await ward()
        let others = try unplaced.filter { try reader.referenced(type: $0.type, id: $0.id) != nil }
        let (places, part) = try listPage(
            of: Array(0..<beds.count + others.count), size: Self.rowsMax)
        var rows = [[Cell]]()
        for bed in places.filter(beds.indices.contains).map({ beds[$0] }) {
            let row =
                try await row(of: bed.stay) ?? [
                    .status(
                        bed.stay == nil ? localized("Free", context: "bed") : localized("Occupied"))
                ]
                + Array(repeating: .text(nil), count: 3)
            rows.append([.text(bed.name)] + row)
        }
        for stay in places.filter({ $0 >= beds.count }).map({ others[$0 - beds.count] }) {
            // A bed can be occupied twice: locations that other systems report are never refused.
            let held = stay.places
            let shared = beds.first { held.contains($0.location.reference) }
            let place: Cell =
                shared.map { bed in
                    .content { $0.status(localized("Also in \(bed.name)"), isUrgent: true) }
                }
                ?? .text(localized("No bed"))
            if let row = try await row(of: stay) { rows.append([place] + row) }
        }
        return await page(title: localized("Ward"), kind: "desk") { html in
            html.styleSheet("care.css")
            let free = beds.count { $0.stay == nil }
            html.paragraph(
                localized("Free beds: \(free) of \(beds.count). Admit from a patient's chart."),
                style: "lead")
            html.buttonRow(localized("Ward round"), "/care/round")
            html.table(
                [
                    localized("Bed"), localized("Patient"), localized("Admitted"),
                    localized("Early warning"), localized("Action"),
                ], rows: rows)
            html.pager(part, at: "/care/ward")
            html.buttonRow(localized("Add or remove beds"), "/care/beds")
        }
    }

    private func row(of stay: CareRecord?) async throws -> [Cell]? {
        guard let stay = try stay.flatMap(care.shown),
            let patient = try await care.patient(of: stay)
        else {
            return nil
        }
        let score = try await PatientQueue(care: care).triage(stay)
        let links = [
            (localized("Medication round"), EntryForm.round.path(patient.id)),
            (localized("Vital signs"), EntryForm.vitals.path(patient.id)),
            (localized("Transfer"), EntryForm.bed.path(patient.id)),
            (localized("Discharge"), DischargePage.path(stay.id)),
        ]
        return [
            .link(
                line(patient.nameAndBirth, patient.isDeceased ? localized("deceased") : nil),
                stay.chartPath),
            .text(line(Local.minute(stay.startMs), stay.reading.finding)),
            .content { html in
                html.status(
                    score.map { translated($0.text) } ?? localized("No score"),
                    isUrgent: score?.isUrgent == true)
                if let score { html.paragraph(Local.minute(score.takenMs), style: "source") }
            },
            .content {
                $0.element("div", [("class", "buttons")]) {
                    for (label, path) in links { $0.linkButton(label, path) }
                }
            },
        ]
    }

    /// GET and POST /care/beds
    func bedsPage() async throws -> Response {
        try requireNoQuery()
        let beds = try await ward().beds
        let free = beds.filter { $0.stay == nil }.map { ($0.location.id, $0.name) }
        let fields =
            [
                Field(
                    "names", localized("New beds"),
                    hint: localized("Separate them by commas, such as A1, A2, A3."))
            ]
            + (free.isEmpty ? [] : [Field("remove", localized("Remove"), .checkboxes(free))])
        return try await answer(
            form: Form(localized("Beds"), action: call.path, fields: fields, cancel: "/care/ward")
        ) { values in
            var known = Set(beds.map { $0.name.lowercased() })
            var entries = try beds.filter {
                $0.stay == nil && values.list("remove").contains($0.location.id)
            }.map { try $0.location.changing(JSONObject(["status": "inactive"])) }
            for name in (values["names"] ?? "").split(separator: /\s*,\s*/) {
                guard known.insert(name.lowercased()).inserted else {
                    throw FormError("names", localized("There is already a bed \(name)."))
                }
                entries.append(
                    .creating(
                        "Location",
                        JSONObject([
                            "status": "active", "name": String(name),
                            "physicalType": JSONObject.hl7("location-physical-type", "bd"),
                        ])))
            }
            if !entries.isEmpty { try await save(entries, values) }
            return .saved(next: "/care/ward")
        }
    }
}

extension EntryForm {
    static let bed = EntryForm(
        name: "bed", label: translatable("Admit or transfer"),
        title: translatable("Admit or transfer"),
        roles: CareRoles.clinicians,
        isDeskWork: true, next: { _ in "/care/ward" },
        fields: { chart in
            let free = try await WardPages(care: chart.handler).ward().beds.filter {
                $0.stay == nil
            }.map {
                ($0.location.id, $0.name)
            }
            let bed = Field(
                "bed", localized("Free bed"), .select(free), isRequired: true,
                hint: free.isEmpty ? localized("None is free. Add beds on the ward's page.") : "")
            guard chart.visit?.isStay != true else { return [bed] }
            return [
                bed, Field("reason", localized("Reason for admission"), isRequired: true),
                try await chart.handler.staff.clinicianField(localized("Responsible clinician")),
            ]
        },
        entries: { chart, values in
            let handler = chart.handler
            let now = chart.handler.now
            guard
                let bed = try await WardPages(care: handler).ward().beds.first(where: {
                    $0.location.id == values["bed"] && $0.stay == nil
                })
            else {
                throw FormError("bed", localized("This bed has just been taken."))
            }
            chart.confirmIfDeceased()
            let place = JSONObject([
                "location": JSONObject.reference(bed.location.reference, display: bed.name),
                "status": "active", "period": JSONObject(["start": now]),
            ])
            if let stay = chart.visit, stay.isStay {
                return [
                    try stay.changing(
                        JSONObject(["location": stay.locations(endingAt: now) + [place]]))
                ]
            }
            let typed = FormValues(values.values.merging(["class": ["IMP"], "time": [now]]) { $1 })
            let stay = try await Visit.members(handler, typed, subject: chart.subject, start: now)
                .adding(["location": [place]])
            let end = FormValues(["time": [chart.visitTime.end ?? now]])
            let ended = try chart.visit.map { [try $0.changing(handler.ending($0, end))] }
            return [.creating("Encounter", stay)] + (ended ?? [])
        })
}
