import CairnKit
import FoundationEssentials

/// Compares JSON values with a query's: as decimals or times where both are, else as text.
struct Comparison: Sendable {
    enum Relation: String, Sendable {
        case equal = "EQ"
        case greater = "GT"
        case greaterOrEqual = "GE"
        case less = "LT"
        case lessOrEqual = "LE"

        func holds<Value: Comparable>(_ value: Value, _ sought: Value) -> Bool {
            switch self {
            case .equal: value == sought
            case .greater: value > sought
            case .greaterOrEqual: value >= sought
            case .less: value < sought
            case .lessOrEqual: value <= sought
            }
        }

        /// Holds for a range of times in which this holds for some. The index's own `…OrEqual` are
        /// FHIR's, and miss a range that only ends at the time.
        func ofRanges(_ timeMs: Int64) -> DateMatch {
            let (comparison, shift): (DateMatch.Comparison, Int64) =
                switch self {
                case .equal: (.approximately, 0)
                case .greater: (.greater, 0)
                case .greaterOrEqual: (.greater, -1)
                case .less: (.less, 0)
                case .lessOrEqual: (.less, 1)
                }
            return DateMatch(comparison, lowMs: timeMs + shift, highMs: timeMs + shift)
        }
    }

    enum Operands { case numbers, any }

    private let relation: Relation
    private let texts: [String]
    private let numbers: [Decimal]
    private let times: [Int64]

    init(_ relation: Relation, _ name: String, _ value: String, takes operands: Operands) throws {
        self.relation = relation
        texts = value.split(separator: "|").map(String.init)
        numbers = texts.compactMap(Self.number)
        times = operands == .any ? texts.compactMap(Self.timeMs) : []
        let isText = relation == .equal && operands == .any
        guard relation == .equal ? !texts.isEmpty : texts.count == 1,
            isText || numbers.count + times.count == texts.count
        else {
            let expected = isText ? "a value" : operands == .any ? "a number or a time" : "a number"
            throw NodeError.parameter(name, "takes \(expected)")
        }
    }

    func holds(_ value: JSONView) -> Bool {
        guard let text = value.scalarText else { return false }
        if relation == .equal, texts.contains(text) { return true }
        // Lot "007" is not lot "7", so strings are equal as text alone.
        if !numbers.isEmpty, relation != .equal || value.kind == .number,
            let number = Self.number(text)
        {
            return numbers.contains { relation.holds(number, $0) }
        }
        guard !times.isEmpty, let time = Self.timeMs(text) else { return false }
        return times.contains { relation.holds(time, $0) }
    }

    /// A time, or midnight UTC of a date. A `+` that was not escaped in the URL arrives as a blank.
    static func timeMs(_ text: String) -> Int64? {
        Instant.parse(text.replacing(" ", with: "+")) ?? Instant.parse(text + "T00:00:00Z")
    }

    /// `Decimal` alone would read a number out of the beginning of any text.
    private static func number(_ text: String) -> Decimal? {
        guard let json = try? JSONDocument(parsing: text), json.root.kind == .number else {
            return nil
        }
        return Decimal(string: text)
    }
}
