package import CairnKit

/// How much of a medicine a price is for, such as 100 mL or 30 tablets.
package struct PackSize: Sendable {
    private let measure: Measure
    /// Whether it is a container, and not one tablet, mL or gram out of one.
    private let isWhole: Bool

    /// What is counted and sold one by one. A capsule counts as a tablet.
    private static let pieces = Vocabulary.set(
        "tablet patch suppository sachet pen vial syringe ampoule")
    private static let containers = Vocabulary.set("bottle tube inhaler pack")
    /// The forms that are sold only by the container.
    private static let bulkForms = Vocabulary.set(
        "inhaler cream ointment gel lotion shampoo drops spray liquid")
    private static let synonyms = [
        "capsule": "tablet", "puff": "dose", "bottles": "bottle", "tubes": "tube",
        "inhalers": "inhaler", "packs": "pack", "packet": "pack", "packets": "pack", "box": "pack",
        "boxes": "pack", "strip": "pack", "strips": "pack",
    ]
    /// Keeps a price times a count within range.
    private static let countMax = 1_000_000.0

    /// Reads "100 mL", "bottle of 100 mL" or "tablet"; `nil` unless the text has one unit.
    package init?(_ text: String) {
        let words = Self.words(in: text).items.filter { $0 != "of" && $0 != "," }
        let numbers = words.compactMap(Tokens.number)
        let names = words.filter { Tokens.number($0) == nil }
        let size = numbers.first ?? 1
        let units =
            names.count == 1 && size == 1 ? names : names.filter { !Self.containers.contains($0) }
        guard numbers.count <= 1, size > 0, units.count == 1 else { return nil }
        measure = Measure(size, units[0])
        isWhole = size > 1 || Self.containers.contains(units[0])
    }

    /// How many times a price is charged for a prescribed quantity: each pack that is begun. `nil`
    /// if that cannot be known.
    ///
    /// - Parameters:
    ///   - pack: what the price is for. Without it, the price is for one container, and may be
    ///     for one piece or for a box of them.
    ///   - name: the medicine's, which may state its form and its pack.
    package static func count(for quantity: QuantityView?, pack: PackSize?, name: String) -> Int? {
        guard let value = quantity?.value else { return 1 }
        let written = Tokens(name).canonical.items
        let form = Vocabulary.forms.first { !$0.words.isDisjoint(with: written) }?.name ?? ""
        let piece = synonyms[form] ?? form
        let isPiece = pieces.contains(piece)
        let unit = quantity?.unitText.map { words(in: $0).items.joined(separator: " ") }
        guard unit != nil || isPiece else { return value == 1 ? 1 : nil }
        let wanted = Measure(value, unit ?? piece)
        func packs(of size: Double) -> Int {
            Int(min(max(wanted.value / size - 1e-9, 1), countMax).rounded(.up))
        }
        let isContainer = containers.contains(wanted.unit)
        if let pack {
            if pack.measure.unit == wanted.unit { return packs(of: pack.measure.value) }
            return isContainer && pack.isWhole ? packs(of: 1) : nil
        }
        let stated = statedPack(in: name, unit: wanted.unit)
        if let size = stated.size { return packs(of: size) }
        let isBulk = bulkForms.contains(form)
        let isOneByOne =
            isContainer
            ? isBulk || stated.isPack || wanted.unit != "pack" && !isPiece
            : pieces.contains(wanted.unit) && !isBulk && !stated.isPack && wanted.value <= 1
        return isOneByOne ? packs(of: 1) : nil
    }

    /// Whether a name speaks of a pack, and its size in a unit if that is beyond doubt.
    private static func statedPack(in name: String, unit: String) -> (isPack: Bool, size: Double?) {
        var tokens = words(in: name)
        let hasContainer = !containers.isDisjoint(with: tokens.items)
        let hasConcentration = tokens.items.contains("/") || tokens.items.contains("%")
        // The 5 mL of "250 mg/5 mL" are no pack.
        tokens.take("#? g? /|in #? ml|g?")
        tokens.take("mg # ml")
        var sizes = Set<Double>()
        tokens.take("# ml|g|dose|tablet|patch|suppository|sachet|pen|vial|syringe|ampoule") {
            numbers, words in
            let size = Measure(numbers[0], words[1])
            if size.unit == unit, size.value > 0 { sizes.insert(size.value) }
        }
        var isPack = hasContainer || !sizes.isEmpty
        tokens.take("x #") { _, _ in isPack = true }
        return (isPack, sizes.count == 1 && (hasContainer || hasConcentration) ? sizes.first : nil)
    }

    private static func words(in text: String) -> Tokens {
        Tokens(items: Tokens(text).canonical.items.map { synonyms[$0] ?? $0 })
    }
}
