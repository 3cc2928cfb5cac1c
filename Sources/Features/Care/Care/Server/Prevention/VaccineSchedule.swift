import CairnKit

/// The ages at which a vaccine's doses are due: "birth, 6 weeks, 9 months, until 5 years".
struct VaccineCourse {
    /// Since birth.
    private(set) var dueMs: [Int64] = []
    /// After this age, no dose is due.
    private(set) var untilMs: Int64?

    /// For the codes of `EntryForm.vaccines`, the CVX codes of products and combinations.
    private static let products = [
        "107": "01 20 22 50 102 106 110 120 130 132 146 170 198", "85": "31 52 83 84 104",
        "45": "08 42 43 44 51 102 104 110 132 146 189 198",
        "17": "22 46 47 48 49 50 51 102 120 132 146 148 170 198",
        "137": "62 118 165", "88": "140 141 149 150 158", "108": "114 136 147 203",
        "164": "162 163", "03": "94",
        "109": "100 133 152 177 215 216", "89": "02 10 110 120 130 132 146 170 178 182",
        "122": "116 119",
        "139": "09 113 115 138", "21": "94", "188": "121 187", "213": "207 208 212",
    ]

    static func codes(counting vaccine: String) -> Set<String> {
        Set([vaccine] + (products[vaccine] ?? "").split(separator: " ").map(String.init))
    }

    init?(_ text: String) {
        let days: [Substring: Double] = ["day": 1, "week": 7, "month": 30.4375, "year": 365.25]
        for part in text.lowercased().replacing("birth", with: "0 days").split(separator: ",") {
            guard let age = part.wholeMatch(of: /\s*(until )?([0-9]{1,3}) ?([a-z]+?)s?\s*/),
                let unit = days[age.3], let count = Double(age.2), untilMs == nil
            else { return nil }
            let ms = Duration.days(Int((unit * count).rounded())).signedMs
            guard ms > dueMs.last ?? -1 else { return nil }
            if age.1 == nil { dueMs.append(ms) } else { untilMs = ms }
        }
        if dueMs.isEmpty { return nil }
    }

    /// How many doses count, and the age at which the next is due. A dose counts from two weeks
    /// before its age, and from 24 days after the one before.
    func progress(givenAtMs ages: [Int64]) -> (count: Int, nextMs: Int64?) {
        var counted = [Int64]()
        for age in ages.sorted() where counted.count < dueMs.count {
            let earliest = max(
                dueMs[counted.count] - Duration.days(14).signedMs,
                (counted.last ?? .min) + Duration.days(24).signedMs)
            if age >= earliest { counted.append(age) }
        }
        return (
            counted.count,
            dueMs.dropFirst(counted.count).first.map {
                max($0, (counted.last ?? .min) + Duration.days(28).signedMs)
            }
        )
    }
}

/// Maintains the site's vaccine schedule and works out which doses a patient is due. The schedule
/// is one PlanDefinition with an action for each vaccine.
struct VaccineSchedule: CareHandler {
    let care: CareReader

    private static let scheduleID = "vaccine-schedule"
    private static let cvx = "http://hl7.org/fhir/sid/cvx"

    /// The text of each vaccine's course, by CVX code.
    private func vaccineSchedule() async throws -> [String: String] {
        guard try reader.referenced(type: "PlanDefinition", id: Self.scheduleID) != nil else {
            return [:]
        }
        return try await care.read("PlanDefinition", Self.scheduleID).json.items("action").reduce(
            into: [:]) {
                $0[$1["code"]?.first?.code ?? ""] = $1["description"]?.filled
            }
    }

    /// GET and POST /care/vaccine-schedule
    func vaccineSchedulePage() async throws -> Response {
        try requireNoQuery()
        let schedule = try await vaccineSchedule()
        let example = "birth, 6 weeks, 9 months, until 5 years"
        let fields = EntryForm.vaccines.map {
            Field("cvx\($0.value)", $0.label, initial: schedule[$0.value] ?? "")
        }
        let form = Form(
            "Vaccine schedule", action: call.path, fields: fields, cancel: "/care/recalls"
        ) {
            $0.paragraph(
                "From your national programme, enter the age at each dose and any age "
                    + "limit, such as “\(example)”.",
                style: "lead")
        }
        return try await answer(form: form) { values in
            let actions = try EntryForm.vaccines.compactMap { code, name -> JSONObject? in
                guard let text = values["cvx\(code)"] else { return nil }
                guard VaccineCourse(text) != nil else {
                    throw FormError("cvx\(code)", "Enter rising ages, such as “\(example)”.")
                }
                return JSONObject([
                    "title": name, "description": text,
                    "code": [JSONObject.concept(Self.cvx, code)],
                ])
            }
            try await save(
                [
                    .putting(
                        "PlanDefinition", id: Self.scheduleID,
                        JSONObject([
                            "title": "Vaccine schedule", "status": "active", "action": actions,
                        ]))
                ], values)
            return .saved(next: "/care/recalls")
        }
    }

    func dueVaccines(of patient: CareRecord, bornMs: Int64) async throws -> PageSection {
        let schedule = try await vaccineSchedule()
        let given = try await care.search(
            "Immunization", [("patient", patient.id), ("status", "completed")])
        var rows = [[Cell]]()
        var matched = Set<String>()
        for (code, name) in EntryForm.vaccines {
            guard let text = schedule[code] else { continue }
            guard let course = VaccineCourse(text) else {
                rows.append([
                    .text(name), .text(nil), .status("The schedule cannot be read", isUrgent: true),
                ])
                continue
            }
            let ages = given.compactMap { dose -> Int64? in
                guard
                    !VaccineCourse.codes(counting: code).isDisjoint(
                        with: dose.json.codes("vaccineCode", in: Self.cvx)),
                    dose.json["isSubpotent"]?.bool != true,
                    let time = LocalTime(dose.json["occurrenceDateTime"]?.string)
                else { return nil }
                matched.insert(dose.id)
                return time.ms - bornMs
            }
            let (count, nextMs) = course.progress(givenAtMs: ages)
            var next = Cell.status("Complete")
            if let dueMs = nextMs.map({ bornMs + $0 }) {
                let isOver = max(nowMs, dueMs) - bornMs > course.untilMs ?? .max
                next =
                    isOver
                    ? .status("Past the age limit")
                    : dueMs <= nowMs
                        ? .status("Due since \(FHIRTime.day(dueMs))", isUrgent: true)
                        : .text(FHIRTime.day(dueMs))
            }
            rows.append([
                .text(name),
                .text(
                    line(
                        "\(count) of \(course.dueMs.count)",
                        ages.count > count ? "\(ages.count) recorded" : nil)), next,
            ])
        }
        let others = Set(given.filter { !matched.contains($0.id) }.map(\.reading.title)).sorted()
        return { html in
            html.table(
                ["Vaccine", "Doses that count", "Next"], rows: rows,
                empty: "This site has no schedule yet, so nothing was checked.")
            if !others.isEmpty {
                html.element("p", "Recorded, and not counted: " + others.joined(separator: "; "))
            }
            html.paragraph(
                "From the records that you can read. Check catch-up intervals and "
                    + "contraindications yourself.",
                style: "quiet")
            html.element("p", [("class", "buttons")]) { html in
                html.linkButton("Record a vaccination", EntryForm.vaccination.path(patient.id))
                if care.may(CareRoles.doctors) {
                    html.link("Edit the site's schedule", "/care/vaccine-schedule")
                }
            }
        }
    }
}
