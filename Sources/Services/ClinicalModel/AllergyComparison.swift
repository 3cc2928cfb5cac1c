package import FHIR
import LedgerCore
package import RecordStore

/// Finds the statements about a person's allergies that contradict each other.
package struct AllergyComparison<Item> {
    private struct Statement {
        let item: Item
        /// Its patient and custodian. Within one filing, a later statement is history, not a
        /// conflict.
        let filing: [Identifier?]
        /// The substance's codes and its name.
        let names: Set<String>
        /// Not refuted, inactive or resolved.
        let isCurrent: Bool
        let criticality: String?
        /// The codes and names of its manifestations.
        let reactions: Set<String>
        let categories: Set<String>
        /// For a "no known allergy" statement, the categories that it denies.
        let denied: Set<String>?

        func contradicts(_ other: Statement) -> Bool {
            if (denied == nil) != (other.denied == nil) {
                let (denial, allergy) = denied == nil ? (other, self) : (self, other)
                return isCurrent && other.isCurrent
                    && (allergy.categories.isEmpty
                        || denial.denied?.isDisjoint(with: allergy.categories) == false)
            }
            guard denied == nil, filing != other.filing, !names.isDisjoint(with: other.names)
            else { return false }
            guard isCurrent, other.isCurrent else { return isCurrent != other.isCurrent }
            let risks = Set([criticality, other.criticality].compactMap(\.self))
            return risks.count > 1
                || !reactions.isEmpty && !other.reactions.isEmpty
                    && reactions.isDisjoint(with: other.reactions)
        }
    }

    /// All pairs are compared. Nobody has this many allergies, so further ones are only listed.
    private static var statementsMax: Int { 500 }

    private var statements: [Statement] = []

    /// Starts with no statements.
    package init() {}

    /// Adds an AllergyIntolerance, unless it was entered in error.
    package mutating func add(_ item: Item, _ resource: JSONView, from sidecar: Sidecar) {
        func codes(_ name: String) -> Set<String> {
            Set(resource[name]?.items("coding").compactMap { $0["code"]?.string } ?? [])
        }
        guard !resource.isEnteredInError,
            statements.count < Self.statementsMax
        else {
            return
        }
        let names = Self.names(resource.items("code"))
        let criticality = resource["criticality"]?.string
        statements.append(
            Statement(
                item: item, filing: [sidecar.patient, sidecar.origin?.custodian], names: names,
                isCurrent: ClinicalState.isCurrent(allergy: resource),
                criticality: criticality == "unable-to-assess" ? nil : criticality,
                reactions: Self.names(
                    resource.items("reaction").flatMap { $0.items("manifestation") }),
                categories: Set(resource.items("category").compactMap(\.string)),
                denied: codes("code").union(names).sorted().compactMap { allergyDenials[$0] }.first)
        )
    }

    /// The items that state the absence of allergies.
    package var denials: [Item] { statements.filter { $0.denied != nil }.map(\.item) }

    /// The groups of items that disagree, each in the order in which they were added.
    package var conflicts: [[Item]] {
        var groups: [Set<Int>] = []
        for (place, statement) in statements.enumerated() {
            let opponents = statements[..<place].indices.filter {
                statement.contradicts(statements[$0])
            }
            guard !opponents.isEmpty else { continue }
            let joined = groups.filter { !$0.isDisjoint(with: opponents) }
            groups.removeAll(where: joined.contains)
            groups.append(Set(joined.joined() + opponents + [place]))
        }
        return groups.map { $0.sorted().map { statements[$0].item } }
    }

    /// What CodeableConcepts can be recognised by: `system|code`, and their words in lower case.
    private static func names(_ concepts: [JSONView]) -> Set<String> {
        var names = concepts.compactMap { $0["text"]?.string?.lowercased() }
        for coding in concepts.flatMap({ $0.items("coding") }) {
            if let display = coding["display"]?.string { names.append(display.lowercased()) }
            guard let code = coding["code"]?.string else { continue }
            names.append("\(coding["system"]?.string ?? "")|\(code)")
        }
        return Set(names)
    }
}

/// The categories that a code of SNOMED CT or the International Patient Summary, or a phrase,
/// denies.
private let allergyDenials: [String: Set<String>] = {
    let all: Set = ["food", "medication", "environment", "biologic"]
    let phrases: [(denied: Set<String>, names: [String])] = [
        (
            all,
            ["716186003", "no-known-allergies", "no known allergy", "no known allergies", "nka"]
        ),
        (
            ["medication"],
            [
                "409137002", "no-known-medication-allergies", "no known drug allergy",
                "no known drug allergies", "nkda",
            ]
        ),
        (["food"], ["429625007", "no-known-food-allergies"]),
        (["environment"], ["428607008", "no-known-environmental-allergies"]),
    ]
    return Dictionary(
        uniqueKeysWithValues: phrases.flatMap { phrase in phrase.names.map { ($0, phrase.denied) } }
    )
}()
