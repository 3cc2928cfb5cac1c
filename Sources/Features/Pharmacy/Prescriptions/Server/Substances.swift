import FHIR

/// What a medicine or an allergen can be recognised by: its codes, the words of its names, and the
/// classes of those words. This finds likely matches; it is no drug database.
struct Substances {
    private var codes = Set<String>()
    private var words = Set<String>()

    /// Shorter words are units and abbreviations.
    private static let wordLettersMin = 4

    /// Forms, salts and phrases that unrelated medicines have in common.
    private static let common = list(
        """
        acetate acid actuat actuation adverse allergic allergy besylate calcium capsule chewable \
        chloride citrate class coated containing cream daily delayed disorder dose drop drug \
        extended film finding form fumarate gastro hour human hydrochloride hypersensitivity \
        inhalation inhaler injectable injection injector intolerance known liquid magnesium \
        maleate medication medicinal medicine metered microgram milligram nasal ointment only \
        ophthalmic oral other pack patch phosphate potassium powder precisely prefilled product \
        reaction release resistant situation sodium solution spray substance succinate sulfate \
        suspension syringe syrup tablet tartrate topical transdermal unit vitamin with
        """)

    /// Classes whose members cross-react or duplicate each other, by the endings of their
    /// international nonproprietary names, or by the names themselves.
    private static let classes: [(name: String, endings: Set<String>)] = [
        ("penicillins", list("cillin amoxiclav augmentin")),
        ("cephalosporins", list("cephalosporin")),
        ("macrolides", list("macrolide thromycin")),
        ("quinolones", list("quinolone floxacin")),
        ("tetracyclines", list("cycline")),
        ("sulfonamides", list("sulfa sulfonamide sulfamethoxazole sulfasalazine trimoxazole")),
        ("NSAIDs", list("nsaid aspirin acetylsalicylic profen naproxen fenac oxicam coxib")),
        ("opioids", list("opioid opiate codeine morphine codone morphone fentanyl tramadol")),
        ("ACE inhibitors", list("pril")),
        ("angiotensin receptor blockers", list("sartan")),
        ("beta blockers", list("olol carvedilol")),
        ("statins", list("vastatin")),
        ("proton pump inhibitors", list("oprazole eprazole")),
        ("benzodiazepines", list("benzodiazepine azepam azolam")),
        ("anticoagulants", list("warfarin xaban gatran")),
        ("paracetamol", list("paracetamol acetaminophen")),
    ]

    private static func list(_ text: String) -> Set<String> {
        Set(text.split(separator: " ").map(String.init))
    }

    init(concepts: [JSONView], names: [String] = []) {
        let codings = concepts.flatMap { $0.items("coding") }
        for coding in codings {
            guard let code = coding["code"]?.string else { continue }
            codes.insert("\(coding["system"]?.string ?? "")|\(code)")
        }
        let texts = (concepts.map { $0["text"] } + codings.map { $0["display"] }).compactMap {
            $0?.string
        }
        for word in (names + texts).flatMap({ $0.lowercased().split { !$0.isLetter } }) {
            let singular = String(word.last == "s" ? word.dropLast() : word)
            if singular.count >= Self.wordLettersMin, !Self.common.contains(singular) {
                words.insert(singular)
            }
        }
    }

    private var families: Set<String> {
        var found = Set(
            Self.classes.filter {
                $0.endings.contains { end in words.contains { $0.hasSuffix(end) } }
            }
            .map(\.name))
        if words.contains(where: { $0.hasPrefix("cef") || $0.hasPrefix("cepha") }) {
            found.insert("cephalosporins")
        }
        if words.contains("statin") { found.insert("statins") }
        return found
    }

    /// What two have in common, in words; `nil` for nothing.
    func overlap(with other: Substances) -> String? {
        if !codes.isDisjoint(with: other.codes) || !words.isDisjoint(with: other.words) {
            return "same substance"
        }
        return families.intersection(other.families).min().map { "same group, \($0)" }
    }
}
