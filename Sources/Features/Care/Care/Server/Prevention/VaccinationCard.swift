import CairnKit
import Formulary

/// One patient's recorded doses, compared with the site's schedule.
struct VaccinationCard {
    /// An Immunization that was given.
    struct Dose {
        let title: String
        /// `nil` without an exact date.
        let day: Int?
        /// As in `VaccineSchedule.keys`.
        let keys: Set<String>
        var isSubpotent = false
    }

    /// One vaccine of the schedule.
    private struct Line {
        let vaccine: Vaccine
        let course: VaccineCourse
        let progress: VaccineCourse.Progress
        /// By the place of each dose that contains the vaccine.
        let verdicts: [Int: VaccineCourse.Verdict]
    }

    private let schedule: VaccineSchedule
    private let patient: CareRecord
    private let born: Int
    private let today: Int
    private var doses: [Dose] = []
    private var lines: [Line] = []
    /// The vaccines whose course was written by another program, and cannot be read.
    private var unreadable: [Vaccine] = []

    init(of patient: CareRecord, born: Int, _ schedule: VaccineSchedule, _ care: CareReader)
        async throws
    {
        self.schedule = schedule
        self.patient = patient
        self.born = born
        today = care.dayNumber
        doses = try await care.search(
            "Immunization", [("patient", patient.id), ("status", "completed"), ("_sort", "date")]
        ).map { record in
            let codes = record.json.codes("vaccineCode", in: Vaccine.cvx)
            return Dose(
                title: record.reading.title,
                day: care.dayNumber(record.json["occurrenceDateTime"]?.string),
                keys: schedule.keys(codes: codes, title: record.reading.title),
                isSubpotent: record.json["isSubpotent"]?.bool == true)
        }
        compare()
    }

    private mutating func compare() {
        let dated = doses.enumerated().compactMap { place, dose in
            dose.isSubpotent ? nil : dose.day.map { (place: place, day: $0, keys: dose.keys) }
        }.sorted { ($0.day, $0.place) < ($1.day, $1.place) }
        lines = []
        unreadable = []
        for (vaccine, text) in schedule.courses {
            guard let course = VaccineCourse(text) else {
                unreadable.append(vaccine)
                continue
            }
            if course.isForGirls, patient.json["gender"]?.string == "male" { continue }
            let given = dated.filter {
                !vaccine.products.isDisjoint(with: $0.keys)
                    || course.hasBoosters && vaccine.isBoosted(by: $0.keys)
            }
            let progress = course.progress(
                given.map { ($0.day, vaccine.products.isDisjoint(with: $0.keys)) }, born: born)
            let verdicts = Dictionary(
                uniqueKeysWithValues: zip(given.map(\.place), progress.verdicts))
            lines.append(
                Line(vaccine: vaccine, course: course, progress: progress, verdicts: verdicts))
        }
    }

    private static func words(_ day: Int) -> String {
        Local.date(CivilDate(dayNumber: day).description)
    }

    /// Why a dose does not count, or not for all of its parts.
    private func faults(at place: Int) -> [String] {
        let dose = doses[place]
        if dose.keys.isEmpty { return [localized("Not recognised, so it is not counted.")] }
        if dose.day == nil { return [localized("No exact date, so it is not counted.")] }
        if dose.isSubpotent { return [localized("Not a full dose, so it is not counted.")] }
        return lines.compactMap { line -> String? in
            let name = line.vaccine.shownName
            switch line.verdicts[place] {
            case .tooYoung(let day):
                return localized("Too young to count for \(name) before \(Self.words(day)).")
            case .tooSoon(let day):
                return localized(
                    "Too soon after the last dose to count for \(name) before \(Self.words(day)).")
            case .boosterOnly: return localized("Counts for \(name) only as a booster.")
            case .counts, .extra, nil: return nil
            }
        }
    }

    /// What must be confirmed before one more dose is stored.
    func warnings(adding dose: Dose) -> [String] {
        var card = self
        card.doses.append(dose)
        card.compare()
        let late = card.lines.filter {
            $0.verdicts[doses.count] != nil && isPastLimit($0, on: dose.day ?? today)
        }.map { localized("The patient is past the age limit for \($0.vaccine.shownName).") }
        let later = doses.indices.filter { faults(at: $0).isEmpty && !card.faults(at: $0).isEmpty }
            .compactMap { doses[$0].day }.map {
                localized("The dose of \(Self.words($0)) would then be too early to count.")
            }
        return card.faults(at: doses.count) + late + later
    }

    private func isPastLimit(_ line: Line, on day: Int) -> Bool {
        day > line.course.until?.after(born) ?? .max
    }

    /// What the top of a child's chart says; `nil` if nothing is overdue.
    var alert: String? {
        let overdue = lines.filter {
            $0.progress.next?.overdue ?? .max <= today && !isPastLimit($0, on: today)
        }
        let unchecked =
            unreadable.isEmpty ? nil : localized("Part of the vaccine schedule cannot be read.")
        guard !overdue.isEmpty else { return unchecked }
        guard !doses.isEmpty else {
            return localized(
                "The records that you can read have no vaccination. Ask for the child's card.")
        }
        let names = Local.joined(overdue.map(\.vaccine.shownName))
        let isAnyUncounted = doses.indices.contains { place in
            !lines.contains { [.counts, .extra].contains($0.verdicts[place]) }
        }
        return [
            localized("Overdue vaccines, by the records that you can read: \(names)."),
            isAnyUncounted ? localized("Some recorded doses were not counted.") : nil, unchecked,
        ].compactMap(\.self).joined(separator: " ")
    }

    private func next(_ line: Line) -> Cell {
        guard let (due, overdue) = line.progress.next else { return .status(localized("Complete")) }
        if patient.isDeceased { return .text(nil) }
        if isPastLimit(line, on: max(today, due)) {
            return .status(localized("Past the age limit"))
        }
        if due > today { return .text(Self.words(due)) }
        // An adult's childhood doses, or those of a child who is new here, were seldom entered.
        let adult = CareRecord.adultAge.after(born)
        if today >= adult ? due < adult : doses.isEmpty && overdue <= today {
            return .status(localized("Not on record"))
        }
        return overdue <= today
            ? .status(localized("Overdue: due \(Self.words(due))"), isUrgent: true)
            : .status(localized("Due since \(Self.words(due))"))
    }

    private func count(_ one: Line) -> String {
        let primary = one.course.steps.count { !$0.isBooster }
        let boosters = one.course.steps.count - primary
        let count = one.progress.count
        return line(
            localized("\(min(count, primary)) of \(primary)"),
            boosters > 0 ? localized("boosters: \(max(0, count - primary)) of \(boosters)") : nil,
            one.verdicts.count > count ? localized("\(one.verdicts.count) recorded") : nil)
    }

    private func row(at place: Int) -> [Cell] {
        let counted = lines.filter { $0.verdicts[place] == .counts }.map(\.vaccine.shownName)
        var notes = faults(at: place)
        if notes.isEmpty, counted.isEmpty {
            notes = [
                lines.contains { $0.verdicts[place] != nil }
                    ? localized("The course was already complete.")
                    : localized("Not in the schedule for this patient.")
            ]
        }
        return [
            .text(localized(key: doses[place].title)), .text(doses[place].day.map(Self.words)),
            .text(Local.joined(counted)), .text(notes.joined(separator: " ")),
        ]
    }

    func write(to html: inout HTML) {
        let unread = Cell.status(localized("The schedule cannot be read"), isUrgent: true)
        let read: [[Cell]] = lines.map {
            [.text($0.vaccine.shownName), .text(count($0)), next($0)]
        }
        html.table(
            [localized("Vaccine"), localized("Doses that count"), localized("Next dose")],
            rows: read + unreadable.map { [.text($0.shownName), .text(nil), unread] },
            empty: localized("This site has no schedule for this patient, so nothing was checked."))
        html.element("h3", localized("Recorded doses"))
        html.table(
            [
                localized("Vaccine"), localized("Given on"), localized("Counts for"),
                localized("Note"),
            ],
            rows: doses.indices.map(row), empty: localized("None on record."))
        html.paragraph(
            localized(
                """
                From the records that you can read. Check catch-up rules and contraindications \
                yourself.
                """), style: "quiet")
    }
}

extension CareReader {
    /// Today in the clinic's zone, as a `CivilDate.dayNumber`.
    var dayNumber: Int { zone.local(LocalTime(ms: nowMs)).date.dayNumber }

    /// The day of a FHIR date or dateTime; `nil` if it names only a month or a year.
    func dayNumber(_ text: String?) -> Int? {
        guard let text, text.count >= "2000-01-01".count, let time = LocalTime(text) else {
            return nil
        }
        return (text.contains("T") ? zone.local(time) : time).date.dayNumber
    }

    /// A Patient's day of birth, if it is known exactly.
    func birthday(of patient: CareRecord) -> Int? { dayNumber(patient.json["birthDate"]?.string) }

    /// Whether a Patient is known to have reached an age.
    func hasReached(_ age: VaccineCourse.Span, _ patient: CareRecord) -> Bool {
        LocalTime(patient.json["birthDate"]?.string).map {
            age.after($0.date.dayNumber) <= dayNumber
        }
            ?? false
    }
}

extension CareRecord {
    static let adultAge = VaccineCourse.Span(months: 18 * 12)
}
