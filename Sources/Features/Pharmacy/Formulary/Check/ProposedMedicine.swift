package import CairnKit
import Terminology

/// A medicine or an allergen, as it was entered or recorded.
package struct ProposedMedicine: Sendable {
    let text: String
    private(set) var codings: [(system: String, code: String)]
    let dose: String?
    /// Of one supply.
    private(set) var quantity: (value: Double, unit: String)?
    /// The displays of its codes, its ingredients, and the substances of its reactions.
    private(set) var otherNames: [String] = []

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
        self.init(text: names.first ?? "", dose: DosageText.words(of: resource))
        codings = all.compactMap { coding in coding.code.map { (coding.system ?? "", $0) } }
        otherNames = names.filter { $0 != text }
        let supply = resource["dispenseRequest"]?.quantity("quantity")
        quantity = supply?.value.map { ($0, supply?.unitText ?? "") }
    }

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
