/// A formulary: medicines, their classes, and the rules about them.
package struct DrugKnowledge: Sendable {
    /// What a name stands for.
    struct Name: Sendable {
        enum Kind { case medicine, group, allergen, unlisted }

        let kind: Kind
        let written: String
        /// The ingredients, or the group.
        let targets: [String]
        let sound: [UInt8]

        /// With what it stands for: "Amoxil (amoxicillin)".
        var display: String {
            written.prefix(1).uppercased() + written.dropFirst()
                + (targets == [written] ? "" : " (\(targets.joined(separator: " + ")))")
        }
    }

    /// Where a rule comes from.
    struct Origin: Hashable, Sendable {
        var source: String?
        /// The rule as it was written.
        var line = ""
        /// Whether it is from the site's CSV file, and so overrides.
        var isSites = false
    }

    /// Cross-reactivity or an interaction, between any of one side and any of the other.
    struct Rule: Sendable {
        let sides: (Set<String>, Set<String>)
        let severity: SafetyAlert.Severity
        let text: String
        let origin: Origin
        /// Whether it only lifts earlier rules.
        let isLifted: Bool

        func joins(_ one: Substance, _ other: Substance) -> Bool {
            !sides.0.isDisjoint(with: one.tags) && !sides.1.isDisjoint(with: other.tags)
                || !sides.1.isDisjoint(with: one.tags) && !sides.0.isDisjoint(with: other.tags)
        }
    }

    /// Whose it is and how far to trust it; shown with every check.
    package internal(set) var label = ""
    /// By `key`.
    var names: [String: Name] = [:]
    /// Of each ingredient and group: itself and all the groups that it is in.
    var tags: [String: Set<String>] = [:]
    /// Groups whose members share allergies and duplicate each other.
    var classes: Set<String> = []
    /// Medicines and groups of which a second order interrupts.
    var highRisk: Set<String> = []
    /// Those of them that may have one regular order and one single or as-needed one.
    var breakthrough: Set<String> = []
    /// Those of them whose dose is made up of several strengths.
    var combined: Set<String> = []
    /// What still interacts for weeks after it is stopped.
    var longActing: Set<String> = []
    /// Medicines and groups of which little is absorbed through the skin, an eye or an ear.
    var local: Set<String> = []
    /// Medicines and groups that reveal a sensitive condition.
    var sensitive: Set<String> = []
    /// The sensitivity classes of those that are seldom taken for anything else.
    var labels: [String: Set<String>] = [:]
    /// Beginnings and endings of names, such as `cef-` and `-cillin`.
    var stems: [(stem: String, group: String)] = []
    var crossReactions: [Rule] = []
    var interactions: [Rule] = []
    var limits: [String: [DoseLimit]] = [:]
    /// Doses that are all equally strong, by ingredient.
    var equivalents: [String: [DoseLimit]] = [:]
    var ingredientCount = 0
    /// By their first name in lower case.
    var factors: [String: PatientFactor] = [:]
    var cautions: [Caution] = []
    /// The longest supply of a medicine or group.
    var supplies: [(medicines: Set<String>, days: Int, origin: Origin)] = []
    /// Of the line that is being read.
    var origin = Origin()
    /// All entries, to tell what an import changes.
    var lines: [String] = []
    /// Why the site's newest files are not in use.
    var fault: String?

    /// The most words, numbers and hyphens in a name.
    static let nameTokensMax = 8

    static let starterFile = PackageResources.formulary_txt
    private static let parsedStarter = Result { try DrugKnowledge(file: starterFile) }

    /// The set that Cairn ships: model-written and not clinically validated.
    package static func starter() throws -> DrugKnowledge { try parsedStarter.get() }

    /// The limits of a medicine or group, followed by those of the groups that it is in.
    func allLimits(of name: String) -> [DoseLimit] {
        ([name] + (tags[name] ?? []).subtracting([name]).sorted()).flatMap { limits[$0] ?? [] }
    }

    /// A name without its spaces and hyphens.
    static func key(_ tokens: some Sequence<String>) -> String {
        tokens.filter { $0 != "-" }.joined()
    }
}

extension [DrugKnowledge.Rule] {
    /// A site's rule replaces the others about the same pair.
    func joining(_ one: Substance, _ other: Substance) -> Self {
        let all = filter { $0.joins(one, other) }
        return all.filter {
            !$0.isLifted && ($0.origin.isSites || !all.contains(where: \.origin.isSites))
        }
    }
}
