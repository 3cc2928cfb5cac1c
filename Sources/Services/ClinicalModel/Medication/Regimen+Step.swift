import CivilTime
package import FHIR

extension Regimen {
    /// One FHIR Dosage of a regimen.
    package struct Step: Sendable {
        package let json: JSONView
        /// `nil` if it states none, or its words say something else than its codes.
        package let dose: DoseAmount?
        package let isAsNeeded: Bool
        var timing: DoseTiming
        /// The length that only its words give.
        private let writtenDays: Int?

        /// The end is exclusive, and `.max` if there is none.
        var startMs: Int64 = 0
        var endMs = Int64.max
        /// Whether no other step applies at the same time, so that each dose then is its own.
        var isAlone = true
        /// Whether it has a timetable, and a recorded dose can be matched to that by its time.
        var isScheduled = false
        /// Of the step before it, whose last dose lasts into this one.
        var formerRate: DoseTiming.Rate?
        /// How many of its doses have not been given; `nil` if they are not counted.
        var left: Int?

        /// The beginnings of words which say that the dose does not stay the same.
        private static let changes = [
            "then", "taper", "reduc", "increas", "decreas", "alternat", "sliding", "titrat",
            "except",
        ]

        /// - Parameter words: `nil` for one of several steps.
        init(_ json: JSONView, words: Words?) {
            let text = json["text"]?.filled
            let line = text.map { Dosage(line: $0) }
            let written = line?.json(startMs: 0).view
            var timing = DoseTiming(json["timing"])
            let agrees = timing.complete(from: DoseTiming(written?["timing"]), words ?? Words())
            let stated = DoseAmount(codedIn: json["doseAndRate"] == nil ? written : json)
            let notes = json.items("additionalInstruction").compactMap(\.concept)
            let texts: [String?] = [text, json["patientInstruction"]?.filled]
            let said = (texts.compactMap(\.self) + notes).flatMap(DoseAmount.words(of:))
            let varies =
                words != nil
                && said.contains { word in Self.changes.contains { word.hasPrefix($0) } }
            // An HL7 v2 order may give the total of a day in place of a dose.
            let isTotal = notes.contains { $0.hasPrefix("Dose is per period") }
            let isPlain = agrees && !varies && !isTotal && stated?.contradiction(in: said) == nil
            self.json = json
            self.timing = timing
            dose = isPlain ? stated : nil
            writtenDays = line?.days
            let isCodedAsNeeded = json.choice("asNeeded").map { $0.value.bool != false } ?? false
            let isWrittenAsNeeded = written?["asNeededBoolean"] != nil || words?.isAsNeeded == true
            isAsNeeded = isCodedAsNeeded || isWrittenAsNeeded
        }

        var sequence: Int? { json["sequence"]?.integer }
        var isSingle: Bool { timing.count == 1 }
        var namesTimes: Bool { !timing.windows.isEmpty }

        var statedStart: String? { bounds?.start ?? json["timing"]?["event"]?.first?.string }
        var statedEnd: String? { bounds?.end }
        private var bounds: PeriodView? { json["timing"]?["repeat"]?.period("boundsPeriod") }

        /// How many doses it has: its count, or as many as fit its length. A ward's first round
        /// may come less than an interval after the first dose, and must not add one.
        var limit: Int? {
            guard timing.count == nil, endMs != .max, !isAsNeeded, !namesTimes,
                let rate = timing.most
            else { return timing.count }
            return Int(max(0, endMs - startMs - Duration.minutes(1).signedMs) / rate.intervalMs) + 1
        }

        func applies(atMs ms: Int64) -> Bool { startMs <= ms && ms < endMs }

        /// When its duration or its count is over, which `MedicationCourse` decides.
        func end(from startMs: Int64) -> Int64? {
            let rule = json["timing"]?["repeat"]
            let days = writtenDays.map { JSONObject(["value": $0, "code": "d"]) }
            let coded = (rule?["boundsDuration"]).map { JSONObject(copying: $0) }
            let duration = coded ?? days
            let hours = timing.fewest.map { max(1, Duration.milliseconds($0.ms).wholeHours) }
            let length = JSONObject([
                "boundsDuration": duration, "boundsRange": rule?["boundsRange"],
                "count": timing.count, "frequency": timing.fewest?.count, "period": hours,
                "periodUnit": "h",
            ])
            let step = JSONObject([
                "timing": JSONObject(["repeat": length]),
                "additionalInstruction": json["additionalInstruction"],
            ])
            let order = JSONObject(["authoredOn": Instant.format(startMs), "dosage": [step]])
            return order.view.flatMap { MedicationCourse($0).endMs(after: []) }
        }
    }
}

extension JSONObject {
    /// `nil` only if a copied element is nested too deeply, which then counts as unread.
    fileprivate var view: JSONView? { try? parsed() }
}
