import Localization

/// Amounts with their units. In every language they have a decimal point and no grouping, as on
/// packs, and unit symbols are never translated.
extension DosageText {
    /// "2 tablets", "2 mg".
    package static func count(_ number: String, _ unit: String) -> String {
        DecimalText.shown(number) { counted($0, unit) ?? "\($0) \(unit)" }
    }

    /// The quantity of a supply, whose unit is free text.
    package static func quantity(_ number: String, _ unit: String?) -> String {
        guard let unit else { return DecimalText.shown(number) { $0 } }
        guard Language.current != .english else { return "\(number) \(unit)" }
        let singular = unit.replacing(/s$/, with: "")
        return DecimalText.shown(number) { counted($0, singular) ?? "\($0) \(unit)" }
    }

    private static func counted(_ n: String, _ unit: String) -> String? {
        // English says "0.5 tablet". Elsewhere fractions and ranges take the plural form of 100.
        let isSingular = Language.current == .english && Double(n) ?? 2 <= 1
        let count = isSingular ? 1 : Int(n) ?? 100
        return switch unit {
        case "second": localized("\(n) second", plural: "\(n) seconds", count: count)
        case "minute": localized("\(n) minute", plural: "\(n) minutes", count: count)
        case "hour": localized("\(n) hour", plural: "\(n) hours", count: count)
        case "day": localized("\(n) day", plural: "\(n) days", count: count)
        case "week": localized("\(n) week", plural: "\(n) weeks", count: count)
        case "month": localized("\(n) month", plural: "\(n) months", count: count)
        case "year": localized("\(n) year", plural: "\(n) years", count: count)
        case "application": localized("\(n) application", plural: "\(n) applications", count: count)
        case "capsule": localized("\(n) capsule", plural: "\(n) capsules", count: count)
        case "dose": localized("\(n) dose", plural: "\(n) doses", count: count)
        case "drop": localized("\(n) drop", plural: "\(n) drops", count: count)
        case "microgram": localized("\(n) microgram", plural: "\(n) micrograms", count: count)
        case "patch": localized("\(n) patch", plural: "\(n) patches", count: count)
        case "puff": localized("\(n) puff", plural: "\(n) puffs", count: count)
        case "sachet": localized("\(n) sachet", plural: "\(n) sachets", count: count)
        case "spray": localized("\(n) spray", plural: "\(n) sprays", count: count)
        case "tablet": localized("\(n) tablet", plural: "\(n) tablets", count: count)
        case "unit": localized("\(n) unit", plural: "\(n) units", count: count)
        default: nil
        }
    }
}
