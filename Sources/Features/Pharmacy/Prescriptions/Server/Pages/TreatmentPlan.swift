import CairnKit

/// Whether a prescription is for a course or a long-term medicine, and how long it is valid.
struct TreatmentPlan {
    /// The codes of `MedicationRequest.courseOfTherapyType`.
    enum Kind: String {
        case longTerm = "continuous"
        case course = "acute"

        var concept: JSONObject {
            .concept(
                "http://terminology.hl7.org/CodeSystem/medicationrequest-course-of-therapy",
                rawValue)
        }
    }

    /// The time to collect the first supply, as for a private prescription in Germany.
    private static let collectionDays = 90
    /// The usual pack of a long-term medicine. Few courses are as long as two of them.
    private static let packDays = 28
    /// The validity of repeats of which nobody can tell how long they last.
    private static let yearDays = 365
    private static let monthDays = 31

    /// `nil` if the directions do not tell.
    let kind: Kind?
    /// Without an end for a long-term medicine.
    private(set) var dosage: Dosage
    let repeats: Int
    /// The duration that was entered, if it is that of one supply and not of the whole treatment.
    let statedSupplyDays: Int?
    /// How long one supply lasts, as entered or by its quantity.
    private let supplyDays: Int?

    /// The fields that replace its defaults.
    static var fields: [Field] {
        let kinds: [Field.Option] = [
            (Kind.longTerm.rawValue, localized("Long-term, until it is stopped")),
            (Kind.course.rawValue, localized("A course that ends")),
        ]
        return [
            Field(
                "course", localized("Kind of treatment"), .select(kinds),
                hint: localized("If empty, it follows from the duration and the repeats.")),
            Field(
                "until", localized("Valid until"), .date,
                hint: localized("If empty, long enough for all repeats.")),
            Field("endless", localized("No end date"), .checkbox),
        ]
    }

    /// - Parameter lastingDays: how long the quantity of one supply lasts, if that is known.
    /// - Throws: `FormError` if the chosen kind contradicts the dosage.
    init(_ typed: Dosage, _ values: FormValues, lastingDays: Int?, former: FormerPrescription?)
        throws
    {
        let repeats = values["repeats"].flatMap { Int($0) } ?? 0
        // Such as 180 days in six supplies of 30 tablets.
        var spansRepeats = false
        if repeats > 0, let days = typed.days, let lastingDays {
            spansRepeats = abs(lastingDays * (repeats + 1) - days) <= days / 4
        }
        let chosen = values["course"].flatMap { Kind(rawValue: $0) }
        if chosen == .course, typed.days == nil, !typed.isSingle {
            throw FormError("days", localized("Enter the duration of the course."))
        }
        if chosen == .longTerm, typed.isSingle {
            throw FormError("course", localized("A single dose is not a long-term medicine."))
        }
        let usual = spansRepeats ? Kind.course : Self.kind(of: typed, repeats: repeats, former)
        let kind = chosen ?? usual
        let isOfSupply = !spansRepeats && (repeats > 0 || kind == .longTerm)
        let stated = isOfSupply ? typed.days : nil
        self.kind = kind
        self.repeats = repeats
        dosage = kind == .longTerm ? typed.withoutEnd : typed
        statedSupplyDays = stated
        supplyDays = [stated, lastingDays].compactMap(\.self).max()
    }

    private static func kind(of typed: Dosage, repeats: Int, _ former: FormerPrescription?) -> Kind?
    {
        if typed.isSingle { return .course }
        guard let days = typed.days else { return typed.hasDose ? .longTerm : nil }
        if let former {
            if former.kind == .longTerm, days >= packDays || days == former.supplyDays {
                return .longTerm
            }
            if former.kind == .course, repeats == former.repeats { return .course }
        }
        return repeats > 0 && days * (repeats + 1) >= 2 * packDays ? .longTerm : .course
    }

    /// A change that keeps the suggested duration keeps the course's end.
    mutating func keepEnd(of former: FormerPrescription?, startMs: Int64) {
        guard statedSupplyDays == nil, let rest = former?.rest(from: startMs),
            rest.days == dosage.days
        else { return }
        dosage.keptEndMs = rest.endMs
    }

    /// The day on which the last repeat falls due, if the first supply is collected at `startMs`.
    func lastRepeatDay(startMs: Int64) -> String {
        EntryTime(nowMs: Self.adding(days: (supplyDays ?? 0) * repeats, to: startMs)).day
    }

    /// The last day on which it can be dispensed, in the clinic's zone; `nil` for no end.
    func lastDay(_ values: FormValues, startMs: Int64) -> String? {
        var days = max(Self.collectionDays, supplyDays ?? 0) + (supplyDays ?? 0) * repeats
        if supplyDays == nil, repeats > 0 {
            days = max(Self.yearDays, Self.monthDays * (repeats + 1))
        }
        let usual = EntryTime(nowMs: Self.adding(days: days, to: startMs)).day
        let asked: String? = values["endless"] == nil ? values["until"] ?? usual : nil
        // A repeat begins a course again. Otherwise nothing is dispensed for a finished one.
        let isRepeated = repeats > 0 && (statedSupplyDays != nil || dosage.isSingle)
        let endMs = isRepeated ? nil : dosage.endMs(startMs: startMs)
        return [asked, endMs.map { EntryTime(nowMs: $0).day }].compactMap(\.self).min()
    }

    private static func adding(days: Int, to startMs: Int64) -> Int64 {
        startMs + Duration.days(min(days, Dosage.durations.upperBound)).signedMs
    }

    /// Which kind it is, for the review.
    func sentence(startMs: Int64) -> String {
        if kind == .longTerm {
            return localized("Long-term: it stays on the list until somebody stops it.")
        }
        guard let endMs = dosage.endMs(startMs: startMs) else {
            return localized("No duration was read: it stays current until it is stopped.")
        }
        let time = dosage.keptEndMs == nil ? Local.day(endMs) : Local.minute(endMs)
        let end = localized("A course: it ends on \(time).")
        guard statedSupplyDays != nil else { return end }
        return end + " " + localized("A repeat that is collected prolongs it.")
    }
}
