import CivilTime

/// Whether a patient is pregnant, by her Conditions and Observations.
package enum Pregnancy {
    /// LOINC: pregnancy status, qualitative hCG tests, and the expected day of delivery.
    package static let observationCodes = [
        "82810-3", "11449-6", "2106-3", "2110-5", "2112-1", "2118-8", "80384-1", "11778-8",
        "21198-7", "19080-1", "20415-6",
    ]

    /// 43 weeks. Few pregnancies are closed in the record.
    package static let lastsMs = Duration.days(301).signedMs
    private static let affirming: Set = [
        "77386006", "72892002", "47200007", "LA15173-0", "10828004", "LA6576-8", "260373001", "POS",
    ]
    private static let denying: Set<Substring> = [
        "no", "not", "negative", "history", "past", "previous", "planning", "prevention",
        "termination", "loss", "ruled", "excluded", "test",
    ]

    /// See `evidence`.
    package static func isCurrent(in records: [JSONView], nowMs: Int64) -> Bool {
        evidence(in: records, nowMs: nowMs) != nil
    }

    /// The position of a current Condition that says so, or else of the newest Observation if that
    /// does. Neither counts if a Condition or Procedure records a later delivery.
    package static func evidence(in records: [JSONView], nowMs: Int64) -> Int? {
        func time(_ place: Int) -> Int64 { records[place].clinicalDate?.timeMs ?? nowMs }
        func datedMs(_ record: JSONView) -> Int64? {
            record.clinicalDate?.timeMs
                ?? record["meta"]?["lastUpdated"]?.string.flatMap(FHIRTime.range)?.lowMs
        }
        // A delivery or a loss counts by its whole wording: "previous caesarean" is none. Without a
        // time of its own it may be her history, unless it speaks of the time after a birth.
        let births = /(child|still)?birth|ca?esarean|delivery|miscarriage/
        let qualifiers = /elective|emergency|live|normal|procedure|section|spontaneous|vaginal/
        let deliveredMs = records.compactMap { record -> Int64? in
            let words = (record["code"]?.concept ?? "").lowercased().split { !$0.isLetter }
                .filter { $0.wholeMatch(of: qualifiers) == nil }
            let codes = record.codes("code")
            let isAfter =
                [["delivered"], ["postpartum", "care"], ["postnatal", "care"]].contains(words)
                || codes.contains { ["Z37", "Z39", "O80", "O81", "O82"].contains($0.prefix(3)) }
            let isBirth = !words.isEmpty && words.allSatisfy { $0.wholeMatch(of: births) != nil }
            let hasOwnTime = record.choice("onset") != nil || record.choice("performed") != nil
            if case .void = ClinicalState(record, nowMs: nowMs) { return nil }
            guard isAfter || isBirth && hasOwnTime,
                record["status"]?.string ?? "completed" == "completed"
            else { return nil }
            return datedMs(record)
        }.filter { $0 <= nowMs }.max()
        let recent = records.indices.filter {
            ClinicalState(records[$0], nowMs: nowMs).isCurrent && time($0) > nowMs - lastsMs
                && datedMs(records[$0]) ?? nowMs > deliveredMs ?? .min
        }
        let problem = recent.first { place in
            records[place].resourceType == "Condition"
                && (says(
                    records[place]["code"],
                    [
                        "pregnant", "pregnancy", "gestational", "primigravida", "multigravida",
                        "gestation", "eclampsia", "preeclampsia", "gravidarum", "pregancy",
                        "embarazo",
                        "embarazada",
                    ])
                    || records[place].codes("code").contains {
                        $0.prefixMatch(of: /Z3[34A]|Z32\.(01|1)|O09|O[1-4][0-9]/) != nil
                    })
        }
        // A pregnancy that has ended outweighs the tests before its end.
        let endedMs =
            records.filter {
                ClinicalState($0, nowMs: nowMs) == .past
                    && says($0["code"], ["pregnant", "pregnancy"])
            }
            .compactMap { $0["abatementDateTime"]?.string.flatMap(FHIRTime.range)?.lowMs }.max()
            ?? .min
        let newest = recent.filter { place in
            let code = records[place]["code"]
            let isTest =
                code?.hasCode(Set(observationCodes)) == true
                || code?.concept?.lowercased().hasPrefix("pregnancy") == true
            return isTest && records[place].choiceValue != nil && time(place) > endedMs
        }.max { time($0) < time($1) }
        guard problem == nil, let newest, let value = records[newest].choiceValue?.value else {
            return problem
        }
        // hCG in IU/L.
        if let level = value["value"]?.double { return level > 25 ? newest : nil }
        let dueMs = records[newest]["valueDateTime"]?.string.flatMap(FHIRTime.range)?.highMs
        let holds =
            dueMs.map { $0 + Duration.days(21).signedMs > nowMs } ?? value.bool
            ?? says(value, ["pregnant", "positive", "pos", "detected", "yes"])
        return holds ? newest : nil
    }

    private static func says(_ value: JSONView?, _ wanted: Set<Substring>) -> Bool {
        let clauses = (value?.string ?? value?.concept ?? "").lowercased().split {
            ",;(".contains($0)
        }
        return value?.hasCode(affirming) == true
            || clauses.contains { clause in
                let words = clause.split { !$0.isLetter }.prefix { $0 != "with" }
                return !wanted.isDisjoint(with: words)
                    && denying.subtracting(words.contains("positive") ? ["test"] : []).isDisjoint(
                        with: words)
            }
    }
}
