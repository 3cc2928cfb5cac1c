import CairnKit

/// The numeric value of an Observation or of a component, in whichever element it came.
struct ObservedValue {
    let value: MeasuredValue
    /// The unit's code and text, folded; empty if none is stated.
    let units: [String]

    init?(_ element: JSONView) {
        var stated = [String?]()
        if let quantity = element.quantity("valueQuantity"), let digits = quantity.digits,
            let number = quantity.value
        {
            value = MeasuredValue(comparator: quantity.comparator, digits: digits, number: number)
            stated = [quantity.code, quantity.unit]
        } else {
            let text = element["valueString"]?.string ?? element["valueInteger"]?.numberText
            // Not a titre, a span or a grade, such as "1:160", "5-10" or "2+".
            guard let (read, unit) = text.flatMap(MeasuredValue.leading),
                !":-–+".contains(unit.first ?? " "),
                unit.first != "/" || unit.dropFirst().first?.isNumber != true
            else { return nil }
            value = read
            stated = [unit]
        }
        units = Analyte.folded(stated)
    }
}

extension Catalogue: ObservationInterpreter {
    var label: String { Catalogue.label(source) }

    static func label(_ source: String) -> String { "Ranges: \(source)." }

    /// The source of the catalogue from which a stored result has its range.
    static func source(of result: JSONView) -> String? {
        result["referenceRange"]?.first?.extensions(sourceURL).first?["valueString"]?.filled
    }

    func interpret(_ observation: JSONView, patient: JSONView?) -> Interpretation {
        assess(observation, RangeSubject(patient, of: observation)).interpretation
    }

    /// Also for a DiagnosticReport: R4 gives it no interpretation, so its conclusion code has one.
    func assess(_ element: JSONView, _ subject: RangeSubject) -> (
        flag: Flag?, interpretation: Interpretation
    ) {
        var result = Interpretation()
        var own = flag(of: element, subject, &result)
        if let pressure = pressureFlag(of: element, subject), own == nil || pressure.isCritical {
            own = Flag.gravest([own, pressure])
            result.isFromCatalogue = true
        }
        let isImpossible = isImpossible(element, subject)
        if isImpossible {
            own = Flag.gravest([own, .abnormal])
            result.isFromCatalogue = true
        }
        let parts = element.items("component").map { assess($0, subject) }
        var flag = Flag.gravest([own] + parts.map(\.flag))
        let isPartial = parts.contains { $0.flag == nil } || element["valueQuantity"] != nil
        if own == nil, flag == .normal, isPartial { flag = nil }
        result.components = parts.map(\.interpretation)
        if result.components.contains(where: \.isFromCatalogue) { result.isFromCatalogue = true }
        if flag == .normal, let extreme = extremeFlag(of: element, subject) {
            flag = extreme
            result.level = .abnormal
            result.word = "\(extreme.display) at times"
        } else if let flag {
            result.level = flag.isCritical ? .critical : flag == .normal ? .normal : .abnormal
            result.word = flag.display
            if isImpossible {
                result.word = flag.isCritical ? "\(flag.display), impossible" : "Impossible"
            }
        } else if let words = element["interpretation"]?.concept {
            result.word = words
        } else if ([result] + result.components).contains(where: { $0.range != nil }) {
            result.word = "Not interpreted"
        }
        return (flag, result)
    }

    /// A monitor's mean may be normal while its minimum or maximum is not.
    private func extremeFlag(of element: JSONView, _ subject: RangeSubject) -> Flag? {
        element.items("component").filter { $0["code"]?.hasCode(["minimum", "maximum"]) == true }
            .compactMap(ObservedValue.init).compactMap {
                analyte(for: element["code"])?.scale($0.units)?.range(.reference, subject)?
                    .flag($0.value)
            }.first { $0 != .normal }
    }

    /// A form refuses such a value, but FHIR and HL7 store it.
    private func isImpossible(_ element: JSONView, _ subject: RangeSubject) -> Bool {
        guard let analyte = analyte(for: element["code"]), let observed = ObservedValue(element)
        else { return false }
        let flag = analyte.scale(observed.units)?.range(.possible, subject)?.flag(observed.value)
        return flag == .low || flag == .high
    }

    static let pressureCodes = ["85354-9", "55284-4", "35094-2"]

    /// The two values of a blood pressure that came as one, as is common in HL7 v2: the text or the
    /// ratio "120/80".
    static func pressureHalves(of element: JSONView) -> [(value: MeasuredValue, rest: String)]? {
        guard element["code"]?.hasCode(Set(pressureCodes)) == true else {
            return nil
        }
        let ratio = ["numerator", "denominator"].compactMap {
            element["valueRatio"]?.quantity($0)
        }.map { "\($0.comparator ?? "")\($0.digits ?? "") \($0.code ?? $0.unit ?? "")" }
        let texts = element["valueString"]?.string?.split(separator: "/").map(String.init) ?? ratio
        let halves = texts.compactMap(MeasuredValue.leading)
        return texts.count == 2 && halves.count == 2 ? halves : nil
    }

    private func pressureFlag(of element: JSONView, _ subject: RangeSubject) -> Flag? {
        guard let halves = Self.pressureHalves(of: element) else { return nil }
        let units = Analyte.folded(halves.map(\.rest))
        let flags = zip(Plausibility.pressures, halves.map(\.value)).map { code, value -> Flag? in
            let stated = analytes[code]?.scale(units)
            let scale = units.isEmpty ? analytes[code]?.onlyScale : stated
            return scale?.range(.critical, subject)?.criticalFlag(value)
                ?? stated?.range(.reference, subject)?.flag(value)
        }
        let flag = Flag.gravest(flags)
        let isOpen = flags.contains(nil) || element["interpretation"] != nil
        return flag == .normal && isOpen ? nil : flag
    }

    private func flag(of element: JSONView, _ subject: RangeSubject, _ result: inout Interpretation)
        -> Flag?
    {
        let sent = element.items("referenceRange").lazy.compactMap { SentRange($0, subject) }.first
        result.range = sent?.text
        result.isFromCatalogue = Catalogue.source(of: element) == source
        // Many senders never flag more than "H" or "L", and some send "N" by default.
        let given = Flag(sentWith: element)
        guard given?.isCritical != true, let observed = ObservedValue(element) else { return given }
        var flag = sent?.flag(observed)
        let coded = analyte(for: element["code"])
        if flag != .normal, let analyte = coded ?? guessedAnalyte(of: element) {
            let stated = analyte.scale(observed.units.isEmpty ? sent?.units ?? [] : observed.units)
            // The catalogue's range beside the sender's flag could contradict it.
            if sent == nil, given == nil, let range = stated?.range(.reference, subject),
                coded != nil || range.flag(observed.value) != .normal
            {
                flag = range.flag(observed.value)
                result.range = range.text
                result.isFromCatalogue = true
            }
            // A guessed test or unit may flag a value as critical, but never as normal.
            let isRemark =
                element["valueString"] != nil
                && !observed.units.joined().contains(where: "/%".contains)
            let scale = stated ?? (observed.units.isEmpty || isRemark ? analyte.onlyScale : nil)
            if let critical = scale?.range(.critical, subject)?.criticalFlag(observed.value) {
                flag = critical
                result.isFromCatalogue = true
            }
        }
        if let given { return Flag.gravest([given, flag]) }
        // The sender said something else, in words or codes that are unknown here.
        return flag == .normal && element["interpretation"] != nil ? nil : flag
    }
}

/// One `Observation.referenceRange`.
private struct SentRange {
    let text: String
    private(set) var units: [String]
    /// `nil` for one in words.
    private var range: ValueRange?

    private static let sexes = ["female": "248152002", "male": "248153007"]

    /// `nil` unless it says what is normal or aimed at for this patient.
    init?(_ json: JSONView, _ subject: RangeSubject) {
        let low = json.quantity("low")
        let high = json.quantity("high")
        guard SentRange.applies(json, to: subject),
            let text = ValueRange.text(low?.digits, high?.digits) ?? json["text"]?.filled
        else { return nil }
        self.text = text
        units = Analyte.folded([low?.code, low?.unit, high?.code, high?.unit])
        if low?.value != nil || high?.value != nil {
            range = ValueRange(low?.value, high?.value)
        } else if let (first, rest) = MeasuredValue.leading(text) {
            let limit = first.bound
            if let comparator = first.comparator {
                range = comparator.hasPrefix("<") ? ValueRange(nil, limit) : ValueRange(limit, nil)
                units = Analyte.folded([rest])
            } else if ["-", "–"].contains(rest.first),
                let (second, unit) = MeasuredValue.leading(String(rest.dropFirst()))
            {
                range = ValueRange(limit, second.bound)
                units = Analyte.folded([unit])
            }
        }
    }

    private static func applies(_ json: JSONView, to subject: RangeSubject) -> Bool {
        let kinds: Set = ["normal", "recommended", "treatment", "therapeutic"]
        guard json["type"].map({ $0.hasCode(kinds) }) ?? true else { return false }
        let sex = subject.sex ?? ""
        let isOfGroup = json.items("appliesTo").allSatisfy {
            $0.hasCode([sex, sexes[sex] ?? sex]) || $0.concept?.lowercased() == sex
        }
        guard isOfGroup, let ages = json["age"] else { return isOfGroup }
        return ["low", "high"].allSatisfy { end in
            guard let age = ages.quantity(end), let limit = age.value else { return true }
            guard let days = subject.days,
                let length = RangeSubject.unitDays[age.code ?? String(age.unit?.prefix(1) ?? "")]
            else { return false }
            return end == "low"
                ? days.lowerBound + 1 > limit * length : days.upperBound + 1 <= (limit + 1) * length
        }
    }

    func flag(_ observed: ObservedValue) -> Flag? {
        let isComparable =
            units.isEmpty || observed.units.isEmpty
            || units.contains(where: observed.units.contains)
        return isComparable ? range?.flag(observed.value) : nil
    }
}
