package import CairnKit
import Terminology

/// A medicine or an allergen, as it was entered or recorded.
package struct ProposedMedicine: Sendable {
    let text: String
    private(set) var codings: [(system: String, code: String)]
    private(set) var dose: String?
    /// Whether its record has several dosages, which `dose` may separate with slashes.
    private(set) var hasSteps = false
    /// Of one supply.
    private(set) var quantity: (value: Double, unit: String)?
    /// When it began; `nil` if its record does not say.
    private(set) var startMs: Int64?
    /// The displays of its codes, its ingredients, and the substances of its reactions.
    private(set) var otherNames: [String] = []
    /// Whether it is a home medicine, or another member's prescription.
    var isFromHome = false
    /// The end of the last stay in which a doctor continued this home medicine.
    var continuedUntilMs: Int64?

    /// SNOMED CT's and the International Patient Summary's "no known (drug) allergy".
    private static let denialCodes = Vocabulary.set(
        "716186003 409137002 no-known-allergies no-known-medication-allergies")
    private static let denialWords = Vocabulary.set(
        "known drug food medication allergy allergies situation")
    private static let negations = Vocabulary.set("no none nil nka nkda")

    package init(text: String, codings: [(system: String, code: String)] = [], dose: String? = nil)
    {
        self.text = text
        self.codings = codings
        self.dose = dose?.isEmpty == true ? nil : dose
    }

    /// Of a MedicationRequest, MedicationStatement or AllergyIntolerance.
    package init(resource: JSONView) {
        let reference = resource.reference("medicationReference")
        let medicine = reference.flatMap(resource.contained) ?? resource
        var concepts = resource.items("medicationCodeableConcept") + medicine.items("code")
        concepts += medicine.items("ingredient").compactMap { $0["itemCodeableConcept"] }
        concepts += resource.items("reaction").compactMap { $0["substance"] }
        let all = concepts.flatMap { $0.items("coding") }.map(CodingView.init(json:))
        var names = concepts.compactMap { $0["text"]?.filled } + all.compactMap(\.display)
        names += [reference?.display].compactMap(\.self)
        names += medicine.items("ingredient").compactMap { $0.reference("itemReference")?.display }
        self.init(text: names.first ?? "", dose: Self.directions(of: resource))
        hasSteps = resource.items("dosageInstruction").count + resource.items("dosage").count > 1
        startMs = MedicationCourse(resource).startMs
        isFromHome = resource.resourceType == "MedicationStatement"
        codings = all.compactMap { coding in coding.code.map { (coding.system ?? "", $0) } }
        otherNames = names.filter { $0 != text }
        let supply = resource["dispenseRequest"]?.quantity("quantity")
        quantity = supply?.value.map { ($0, supply?.unitText ?? "") }
    }

    /// The directions in words. A coded route or daily maximum is added where they lack it.
    private static func directions(of resource: JSONView) -> String? {
        guard var words = DosageText.words(of: resource) else { return nil }
        let steps = resource.items("dosageInstruction") + resource.items("dosage")
        if steps.count > 1, let together = concurrent(steps) { words = together }
        let written = Directions(Tokens(words))
        let coded = steps.compactMap { $0["route"] }.flatMap(Vocabulary.routes(in:))
        for route in Set(coded).subtracting(written.routes).sorted() { words += " \(route)" }
        if steps.count == 1, written.steps.allSatisfy({ $0.dailyMax == nil }),
            let ratio = steps[0]["maxDosePerPeriod"], let most = ratio.quantity("numerator"),
            let period = ratio.quantity("denominator"), let amount = most.digits,
            period.value == ["h": 24, "d": 1][period.code ?? String(period.unit?.prefix(1) ?? "")]
        {
            words += ", max \(amount) \(most.unitText ?? "") a day"
        }
        return words
    }

    /// The words of dosages that apply at the same time, so that their amounts add up. `nil` if
    /// their sequence or their durations say that one follows another.
    private static func concurrent(_ steps: [JSONView]) -> String? {
        let texts = steps.compactMap { step in
            (try? JSONObject(["dosage": [JSONObject(copying: step)]]).parsed())
                .flatMap(DosageText.words(of:))
        }
        guard Set(steps.map { $0["sequence"]?.numberText }).count == 1,
            steps.allSatisfy({ $0["timing"]?["repeat"]?.choice("bounds") == nil }),
            !texts.contains(where: { $0.contains(/(?i)for [0-9]|then|until/) })
        else { return nil }
        return texts.joined(separator: "; ")
    }

    /// How often it is taken; `nil` unless the directions give one plain frequency.
    package var frequency: (doses: Int, hours: Int)? {
        let tokens = Tokens(dose ?? "")
        let parts = Directions(tokens).parts
        // More than that is the rate of an infusion.
        guard parts.count == 1, let times = parts[0].timesPerDay, times < 24,
            !parts[0].unread.contains("two frequencies")
        else { return nil }
        if parts[0].daysPerWeek == 7 { return (Int(times), 24) }
        var hours: Double?
        var rest = tokens.canonical
        rest.take("every # hour|day") { hours = $0[0] * ($1[2] == "day" ? 24 : 1) }
        if let hours, (24...10_000).contains(hours), times == 1 { return (1, Int(hours)) }
        let isWeekly = parts[0].daysPerWeek == 1 && tokens.canonical.items.contains(["/", "week"])
        return isWeekly && times == 1 ? (1, 7 * 24) : nil
    }

    func with(dose: String) -> ProposedMedicine {
        var medicine = self
        medicine.dose = dose
        return medicine
    }

    /// Whether its directions say so.
    package var isAsNeeded: Bool { Directions(Tokens(dose ?? "")).isAsNeeded }

    /// Whether its directions say that it is given only once.
    package var isSingle: Bool { Directions(Tokens(dose ?? "")).isSingle }

    var rxNormCodes: [String] {
        codings.filter { $0.system == TermSystem.rxNorm.rawValue }.map(\.code)
    }

    var name: String { text.isEmpty ? codings.first.map { "code \($0.code)" } ?? "unnamed" : text }

    /// Whether it says no more than "no known allergies".
    var deniesAllergies: Bool {
        guard !text.isEmpty else {
            return !codings.isEmpty && codings.allSatisfy { Self.denialCodes.contains($0.code) }
        }
        return ([text] + otherNames).allSatisfy {
            let words = Set(Tokens($0).items).subtracting(Self.denialWords)
            return !words.isEmpty && words.isSubset(of: Self.negations)
        }
    }

    func sharesCode(with other: ProposedMedicine) -> Bool {
        codings.contains { coding in other.codings.contains { $0 == coding } }
    }
}
