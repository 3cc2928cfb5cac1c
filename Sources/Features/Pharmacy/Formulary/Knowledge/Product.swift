/// Something that a text names, or may name.
struct Substance: Sendable {
    enum Kind { case ingredient, group, unknown, lookAlike }

    let kind: Kind
    let name: String
    /// Itself and its groups.
    let tags: Set<String>

    /// For the end of an alert that rests on a resemblance.
    var proviso: String { kind == .lookAlike ? " This applies if \(name) is meant." : "" }
}

/// What the text of a medicine, a pack or an allergy says.
package struct Product: Sendable {
    /// A respect in which two products are compared.
    package enum Difference: String, Sendable, CaseIterable { case ingredient, strength, form }

    var substances: [Substance] = []
    /// Words that were read as a name one typing error away.
    var corrections: [(typed: String, read: String)] = []
    /// Groups that are named beside a member. An allergy is to all of them.
    var described: [Substance] = []
    var salts: Set<String> = []
    var strengths: [Strength] = []
    var route: String?
    /// Whether it goes on the skin or into an eye or ear, and the formulary says that little of it
    /// is absorbed.
    var staysLocal = false
    var isModifiedRelease = false
    var namesAllergen = false
    /// The text without the names.
    var rest = Tokens(items: [])
    /// Such as `tablet` or `injection`.
    package internal(set) var form: String?

    /// The formulary's names for them, in the order of the text.
    package var ingredients: [String] { names(.ingredient) }

    /// Its substances, and all the groups that they are in.
    package var groups: Set<String> {
        Set(substances.filter { $0.kind != .lookAlike }.flatMap(\.tags))
    }

    /// Whether the formulary has everything that the text names.
    package var isRecognised: Bool {
        !ingredients.isEmpty && !namesAllergen && substances.allSatisfy { $0.kind == .ingredient }
    }

    /// Whether both name the same substances, whatever the brand, strength or form.
    package func hasSubstances(of other: Product) -> Bool {
        !identity.isEmpty && identity == other.identity
    }

    /// Whether the text states one.
    package var hasStrength: Bool { !strengths.isEmpty }

    func names(_ kind: Substance.Kind) -> [String] {
        substances.filter { $0.kind == kind }.map(\.name)
    }

    mutating func add(_ substance: Substance) {
        guard !names(substance.kind).contains(substance.name) else { return }
        substances.append(substance)
    }

    /// `nil` unless the text has one strength for each ingredient.
    func strength(of ingredient: String) -> Strength? {
        guard strengths.count == ingredients.count else { return nil }
        return ingredients.firstIndex(of: ingredient).map { strengths[$0] }
    }

    /// Where both texts state something, and differ. Words that the formulary lacks must be equal.
    package func differences(from prescribed: Product) -> [Difference] {
        var found = [Difference]()
        let areSaltsAlike =
            salts.isSubset(of: prescribed.salts) || salts.isSuperset(of: prescribed.salts)
        if identity != prescribed.identity || !areSaltsAlike { found.append(.ingredient) }
        let mine = orderedStrengths
        let theirs = prescribed.orderedStrengths
        if !mine.isEmpty, !theirs.isEmpty, !mine.elementsEqual(theirs, by: { $0.matches($1) }) {
            found.append(.strength)
        }
        let routes = Set([route, prescribed.route].compactMap(\.self))
        let areRoutesAlike =
            routes.count < 2
            || routes.contains("injected") && !routes.isDisjoint(with: ["iv", "im", "sc"])
        if Set([form, prescribed.form].compactMap(\.self)).count > 1 || !areRoutesAlike
            || isModifiedRelease != prescribed.isModifiedRelease
        {
            found.append(.form)
        }
        return found
    }

    /// What one of the texts does not state, or states with a typing error.
    package func uncompared(with other: Product) -> [Difference] {
        Difference.allCases.filter { respect in
            [self, other].contains {
                switch respect {
                case .ingredient: $0.identity.isEmpty || !$0.corrections.isEmpty
                case .strength: $0.strengths.isEmpty
                case .form: $0.form == nil
                }
            }
        }
    }

    /// What tells a medicine that the formulary lacks from another: its words, and the numbers
    /// that are neither a strength nor a pack's size, as in MK-3475. `nil` for any other.
    var unknownName: String? {
        let words = names(.unknown)
        guard ingredients.isEmpty, !words.isEmpty else { return nil }
        var tokens = rest.canonical
        tokens.take("# /|+ # \(Measure.units)")
        tokens.take("# \(Measure.units)|ml|%")
        tokens.take("x|of #")
        let items = tokens.items
        let nameEnd = items.firstIndex(of: "") ?? items.count
        let numbers = items.indices.filter { place in
            Tokens.number(items[place]) != nil && (place < nameEnd || items[place - 1] == "-")
        }
        return (words.sorted() + numbers.map { items[$0] }).joined(separator: " ")
    }

    private var identity: Set<String> {
        if let unknownName { return Set(names(.group) + [unknownName]) }
        return Set(substances.filter { $0.kind != .lookAlike }.map(\.name))
    }

    private var orderedStrengths: [Strength] {
        strengths.count == ingredients.count ? ingredients.sorted().compactMap(strength) : strengths
    }
}
