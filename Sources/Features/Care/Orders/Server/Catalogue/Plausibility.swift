package import CairnKit

/// Checks what is typed into a form against the catalogue. FHIR and HL7 writes are not checked.
package struct Plausibility {
    /// A value that is impossible, or needs confirmation.
    private struct Doubt: Equatable {
        let code: String?
        let isImpossible: Bool
        let text: String
    }

    private let catalogue: Catalogue
    private let patient: JSONView?

    static let pressures = ["8480-6", "8462-4"]
    /// A child needs more than a month, and a fifth of its age, to gain half its weight.
    private static let weightRatioMax = 1.5
    private static let growthDaysMin = 30.0
    private static let adultDays = 18 * 365.25

    package init(_ access: AccessControl, patient: JSONView?) throws {
        self.init(access.testCatalogue, patient: try patient.map(access.withDeath))
    }

    init(_ catalogue: Catalogue, patient: JSONView?) {
        self.catalogue = catalogue
        self.patient = patient
    }

    /// Says what is not checked of a LOINC code in a unit, for a field's hint.
    package func gap(_ code: String, unit: String, at time: String) -> String? {
        let scale = catalogue.analytes[code]?.scale([Analyte.folded(unit)])
        let subject = RangeSubject(patient, at: time)
        let range = scale?.range(.plausible, subject) ?? scale?.range(.possible, subject)
        return range == nil ? localized("Not checked for plausibility.") : nil
    }

    /// The sentences that the user must confirm before Observations are saved.
    ///
    /// - Parameters:
    ///   - earlier: the version that is amended. What was already doubtful there passes.
    ///   - field: the name of the form's field for a LOINC code.
    /// - Throws: `FormError` for an impossible value.
    package func warnings(
        _ observations: [JSONView], amending earlier: JSONView? = nil,
        field: (String) -> String? = { _ in nil }
    ) throws -> [String] {
        let known = earlier.map(doubts) ?? []
        let all = observations.flatMap(doubts).filter { !known.contains($0) }
        if let doubt = all.first(where: \.isImpossible) {
            throw FormError(doubt.code.flatMap(field), doubt.text)
        }
        let isLate = earlier.map(isAfterDeath) != true && observations.contains(where: isAfterDeath)
        return (isLate ? [localized("This patient has died. Check the time and the patient.")] : [])
            + (all.isEmpty ? [] : all.map(\.text) + [translated(catalogue.label)])
    }

    /// Also true where the date of death is unknown.
    private func isAfterDeath(_ observation: JSONView) -> Bool {
        guard let death = patient.flatMap({ Death(of: $0) }) else { return false }
        guard let died = death.day else { return true }
        return (observation.clinicalDate?.text ?? "").prefix(died.count) > died
    }

    /// A warning if a weight is far from the one before it, as when pounds are typed as kilograms.
    package func weightChange(toKg kg: Double, at time: String?, from last: JSONView) -> String? {
        guard let quantity = last.quantity("valueQuantity"), let value = quantity.value,
            let scale = catalogue.analyte(for: last["code"]).flatMap({ analyte in
                analyte.scale(Analyte.folded([quantity.code, quantity.unit])).flatMap { own in
                    analyte.scale(["kg"]).map { own.factor / $0.factor }
                }
            }), let date = last.clinicalDate?.text
        else { return nil }
        let ages = [date, time].compactMap { RangeSubject(patient, at: $0).days?.lowerBound }
        let mayHaveGrown =
            ages.count == 2 && ages[0] < Self.adultDays
            && ages[1] - ages[0] > max(Self.growthDaysMin, ages[0] / 5)
        let ratio = kg / (value * scale)
        guard ratio < 1 / Self.weightRatioMax || ratio > Self.weightRatioMax && !mayHaveGrown
        else { return nil }
        let weight = "\(ValueRange.digits(value)) \(quantity.unitText ?? "")"
        return localized(
            """
            The weight was \(weight) on \(Local.date(date)). Check the number, the unit and the \
            patient.
            """
        )
    }

    private func doubts(_ observation: JSONView) -> [Doubt] {
        let subject = RangeSubject(patient, of: observation)
        let parts = [observation] + observation.items("component")
        var doubts = parts.compactMap { doubt($0, subject) }
        if subject.isUnborn {
            let text = localized("The time is before the patient's birth.")
            doubts.append(Doubt(code: nil, isImpossible: true, text: text))
        }
        let pressures = Self.pressures.compactMap { code in
            parts.first { $0["code"]?.hasCode([code]) == true }.flatMap(ObservedValue.init)?.value
        }
        // Both are 0 in cardiac arrest.
        if pressures.count == 2, pressures[1].bound >= pressures[0].bound, pressures[1].bound > 0 {
            let pair = "\(pressures[0].text)/\(pressures[1].text)"
            let text = localized(
                """
                \(pair) is not possible. The diastolic pressure must be below the systolic \
                pressure.
                """
            )
            doubts.append(Doubt(code: Self.pressures[1], isImpossible: true, text: text))
        }
        return doubts
    }

    private func doubt(_ element: JSONView, _ subject: RangeSubject) -> Doubt? {
        guard let analyte = catalogue.analyte(for: element["code"]),
            let observed = ObservedValue(element),
            let scale = observed.units.isEmpty ? analyte.onlyScale : analyte.scale(observed.units)
        else { return nil }
        let stated = element.quantity("valueQuantity")?.unitText
        let unit = stated.map { $0.hasPrefix("{") ? "" : " \($0)" } ?? ""
        for kind in [Analyte.Limit.possible, .plausible] {
            guard let range = scale.range(kind, subject), !range.contains(observed.value.number)
            else { continue }
            let isByAge = analyte.rule(kind, subject)?.days != nil
            let value = "\(translatedTerm(analyte.name)) \(observed.value.text)\(unit)"
            let limits = (range.text ?? "") + unit
            let text =
                switch (kind == .possible, isByAge) {
                case (true, true):
                    localized("\(value) is not possible at this age (possible: \(limits)).")
                case (true, false): localized("\(value) is not possible (possible: \(limits)).")
                case (false, true):
                    localized("\(value) is not plausible at this age (plausible: \(limits)).")
                case (false, false): localized("\(value) is not plausible (plausible: \(limits)).")
                }
            return Doubt(
                code: analyte.code, isImpossible: kind == .possible,
                text: text + " " + localized("Check the number, the unit and the patient."))
        }
        return nil
    }

    /// Whether a result is flagged as critical, or lies beyond a critical limit.
    package func isCritical(_ result: JSONView) -> Bool {
        catalogue.interpret(result, patient: patient).level == .critical
    }

    /// Whether an amendment must state an Observation's flag. Vital signs are stored without one.
    package func needsFlag(_ observation: JSONView) -> Bool { criticalRange(observation) != nil }

    /// The critical interpretation that a value calls for and lacks, in words.
    package func missingFlag(_ observation: JSONView) -> String? {
        lackedFlag(observation)?.display
    }

    /// The missing critical interpretation as a CodeableConcept.
    package func criticalInterpretation(_ observation: JSONView) -> JSONObject? {
        lackedFlag(observation).map { .concept(Flag.system, $0.rawValue, $0.display) }
    }

    private func lackedFlag(_ observation: JSONView) -> Flag? {
        guard Flag(sentWith: observation)?.isCritical != true,
            let value = ObservedValue(observation)?.value
        else { return nil }
        return criticalRange(observation)?.criticalFlag(value)
    }

    private func criticalRange(_ observation: JSONView) -> ValueRange? {
        guard let analyte = catalogue.analyte(for: observation["code"]),
            let units = ObservedValue(observation)?.units,
            observation["interpretation"] != nil
                || observation["valueQuantity"] != nil && catalogue.isOrderable(analyte)
        else { return nil }
        return (units.isEmpty ? analyte.onlyScale : analyte.scale(units))?
            .range(.critical, RangeSubject(patient, of: observation))
    }
}
