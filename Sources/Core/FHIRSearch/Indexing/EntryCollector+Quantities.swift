import FHIR
import FHIRPath
import SearchIndex

extension EntryCollector {
    /// Indexes the value as written and in base units, for seeks, plus a group that ties both to
    /// the unit.
    mutating func addQuantity(_ view: JSONView, _ form: ValueForm, _ name: String, hasUnit: Bool) {
        guard let amount = Amount(view, datatype: form.datatype) else { return }
        add(name, .range(amount.low, amount.high))
        guard hasUnit, let unit = amount.unit else { return }
        var group = [SearchEntry(QuantityPart.value, .range(amount.low, amount.high))]
        let isMoney = form.datatype == "Money"
        let system = isMoney ? "urn:iso:std:iso:4217" : unit["system"]?.string
        let code = unit[isMoney ? "currency" : "code"]?.string
        if let code {
            let token = SearchValue.token(system: system.map(QuantityPart.short), code: code)
            group.append(SearchEntry(QuantityPart.code, token))
        }
        if let text = unit["unit"]?.string, text != code {
            group.append(SearchEntry(QuantityPart.text, .token(system: nil, code: text)))
        }
        if system == UCUM.system, let scale = code.flatMap(UnitScale.init) {
            // The ends of a Range should have the same unit, but need not.
            let upper = amount.upperUnit?["code"]?.string.flatMap(UnitScale.init) ?? scale
            let range = SearchValue.range(scale.canonical(amount.low), upper.canonical(amount.high))
            add(name + EntrySuffix.canonical, range)
            group.append(SearchEntry(QuantityPart.canonical(scale), range))
        }
        add(name + EntrySuffix.unit, .group(group))
    }
}

/// Entry names within a quantity's group. They are short because each group stores them.
enum QuantityPart {
    static let value = "v"
    static let code = "c"
    static let text = "t"

    static func canonical(_ scale: UnitScale) -> String { "=" + scale.baseUnits }

    static func short(system: String) -> String { system == UCUM.system ? "" : system }
}

/// The interval that a number, Quantity, Money, Range or SampledData stands for.
private struct Amount {
    var low = -Double.infinity
    var high = Double.infinity
    /// The elements that name the unit.
    var unit: JSONView?
    var upperUnit: JSONView?

    init?(_ view: JSONView, datatype: String) {
        switch datatype {
        case "Range":
            let start = view["low"]?["value"]?.double
            let end = view["high"]?["value"]?.double
            guard start != nil || end != nil else { return nil }
            low = start ?? low
            high = end ?? high
            unit = view[start == nil ? "high" : "low"]
            upperUnit = view["high"]
        case "SampledData":
            guard let origin = view["origin"]?["value"]?.double else { return nil }
            let factor = view["factor"]?.double ?? 1
            let points = (view["data"]?.string ?? "").split(separator: " ").compactMap { text in
                Double(text).flatMap { $0.isFinite ? origin + factor * $0 : nil }
            }
            guard let least = points.min(), let most = points.max() else { return nil }
            low = least
            high = most
            unit = view["origin"]
        default:
            guard let value = view.double ?? view["value"]?.double else { return nil }
            unit = view
            switch view["comparator"]?.string {
            case "<": high = value.nextDown
            case "<=": high = value
            case ">": low = value.nextUp
            case ">=": low = value
            default:
                low = value
                high = value
            }
        }
        guard low <= high else { return nil }
    }
}
