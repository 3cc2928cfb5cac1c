import CairnKit

/// What ranges depend on: a patient's sex, and their age when a value was measured.
struct RangeSubject {
    var sex: String?
    /// In completed days. A partial date leaves a span.
    var days: ClosedRange<Double>?

    /// The search parameters of a Patient that have the same values.
    static let parameters: Set = ["birthdate", "gender"]
    /// The units of age in the catalogue and in UCUM.
    static let unitDays: [String: Double] = [
        "d": 1, "wk": 7, "m": 30.4375, "mo": 30.4375, "y": 365.25, "a": 365.25,
    ]

    var isUnborn: Bool { days?.upperBound ?? 0 < 0 }
}

extension RangeSubject {
    /// - Parameter time: a FHIR date or dateTime, whose day counts as written.
    init(_ patient: JSONView?, at time: String?) {
        sex = patient?["gender"]?.string
        guard let born = patient?["birthDate"]?.string.flatMap(FHIRTime.range),
            let then = time.flatMap({ FHIRTime.range(String($0.prefix("2000-01-01".count))) })
        else { return }
        let dayMs = Duration.days(1).signedMs
        let least = (then.lowMs - born.highMs - 1) / dayMs + 1
        let most = (then.highMs + 1 - born.lowMs) / dayMs - 1
        // In another time zone, a birthday begins on the day before.
        days = most < -1 ? (-1)...(-1) : Double(max(0, min(least, most)))...Double(max(0, most))
    }

    init(_ patient: JSONView?, of observation: JSONView) {
        let stored = observation["meta"]?["lastUpdated"]?.string
        self.init(patient, at: observation.clinicalDate?.text ?? stored)
    }
}

/// A range, and whom it applies to.
struct RangeRule: Sendable {
    let range: ValueRange
    var sex: String?
    var days: Range<Double>?

    /// False where the sex or age that it depends on is unknown.
    func applies(to subject: RangeSubject) -> Bool {
        guard sex == nil || sex == subject.sex else { return false }
        guard let days else { return true }
        return subject.days.map { days ~= $0.lowerBound && days ~= $0.upperBound } ?? false
    }

    /// Whether it applies to everybody to whom another does.
    func covers(_ other: RangeRule) -> Bool {
        let span = other.days.map { $0.lowerBound...$0.upperBound.nextDown }
        return applies(to: RangeSubject(sex: other.sex, days: span))
    }
}
