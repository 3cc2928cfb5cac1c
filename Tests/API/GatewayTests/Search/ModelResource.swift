import Foundation
import TestSupport

/// A generated resource, with the values that R4 says each search parameter selects from it. The
/// generator states both, so the model shares no code with the server.
struct ModelResource {
    let type: String
    let id: String
    /// Members of the JSON object besides `resourceType` and `id`.
    var members: [String] = []
    var values: [String: [ModelValue]] = [:]
    var isLabelled = false

    var reference: String { "\(type)/\(id)" }

    var json: String {
        "{" + ([#""resourceType":"\#(type)","id":"\#(id)""#] + members).joined(separator: ",") + "}"
    }

    /// The patient whose consent governs it.
    var patient: String? { type == "Patient" ? reference : references("patient").first }

    subscript(parameter: String) -> [ModelValue] { values[parameter] ?? [] }

    func references(_ parameter: String) -> [String] {
        self[parameter].compactMap { if case .reference(let target) = $0 { target } else { nil } }
    }

    /// Adds an element, which these parameters select.
    mutating func set(_ name: String, _ element: ModelElement?, _ parameters: String...) {
        guard let element else { return }
        members.append(#""\#(name)":\#(element.json)"#)
        for parameter in parameters { values[parameter, default: []] += element.values }
    }
}

/// A JSON value and the search values in it.
struct ModelElement {
    let json: String
    let values: [ModelValue]

    init(_ json: String, _ values: [ModelValue]) {
        self.json = json
        self.values = values
    }

    /// An array; `nil` where it would be empty, which FHIR forbids.
    init?(list: [ModelElement]) {
        guard !list.isEmpty else { return nil }
        self.init("[" + list.map(\.json).joined(separator: ",") + "]", list.flatMap(\.values))
    }

    /// As the only member of an object.
    func within(_ name: String) -> ModelElement { ModelElement(#"{"\#(name)":\#(json)}"#, values) }
}

enum ModelValue {
    /// An element of type `code` or `boolean`.
    case code(String)
    case token(system: String?, code: String, text: String?)
    case string(String, isName: Bool)
    case date(ModelDate)
    case quantity(ModelQuantity)
    case uri(String)
    case reference(String)
    /// A reference that has an identifier and no URL.
    case logicalReference(String)
    /// The values of each component.
    case composite([[ModelValue]])
    case words([String])
}

/// A time range in seconds since 1970, both on the clock of whoever wrote it and in UTC.
struct ModelDate {
    let text: String
    let written: Range<Int>
    let utc: Range<Int>

    var hasTime: Bool { text.contains("T") }

    /// - Parameter fields: a year, optionally month, day, and hour, minute and second together.
    init(_ fields: [Int], offsetMinutes: Int) {
        func two(_ number: Int) -> String { (number < 10 ? "0" : "") + "\(number)" }
        func seconds(_ fields: [Int]) -> Int {
            let all = fields + [0, 1, 1, 0, 0, 0].dropFirst(fields.count)
            var time = tm()
            time.tm_year = Int32(all[0] - 1900)
            time.tm_mon = Int32(all[1] - 1)
            time.tm_mday = Int32(all[2])
            time.tm_hour = Int32(all[3])
            time.tm_min = Int32(all[4])
            time.tm_sec = Int32(all[5])
            return timegm(&time)
        }
        var next = fields
        next[fields.count - 1] += 1
        written = seconds(fields)..<seconds(next)
        let day = fields.prefix(3).map(two).joined(separator: "-")
        guard fields.count > 3 else {
            text = day
            utc = written
            return
        }
        let minutes = abs(offsetMinutes)
        let zone = (offsetMinutes < 0 ? "-" : "+") + two(minutes / 60) + ":" + two(minutes % 60)
        let time = fields.dropFirst(3).map(two).joined(separator: ":")
        text = day + "T" + time + (minutes == 0 ? "Z" : zone)
        utc = written.lowerBound - offsetMinutes * 60..<written.upperBound - offsetMinutes * 60
    }

    /// A period, open where a bound is missing; `nil` where it would end before it starts.
    init?(from start: ModelDate?, to end: ModelDate?) {
        let low = (start?.written.lowerBound ?? .min, start?.utc.lowerBound ?? .min)
        let high = (end?.written.upperBound ?? .max, end?.utc.upperBound ?? .max)
        guard let one = start ?? end, low.0 < high.0, low.1 < high.1 else { return nil }
        text = one.text
        written = low.0..<high.0
        utc = low.1..<high.1
    }
}

/// A number or a quantity, as a closed interval.
struct ModelQuantity {
    static let ucum = "http://unitsofmeasure.org"
    /// The dimension of each UCUM code, and its size in the smallest unit of that dimension.
    static let units: [String: (dimension: String, factor: Decimal)] = [
        "mg": ("mass", 1), "g": ("mass", 1_000), "kg": ("mass", 1_000_000),
        "cm": ("length", 1), "m": ("length", 100),
        "min": ("time", 1), "h": ("time", 60), "mo": ("time", 43_830), "a": ("time", 525_960),
    ]
    /// Stands for the missing bound of an open interval.
    static let infinity: Decimal = 1_000_000_000_000_000_000

    var low: Decimal
    var high: Decimal
    var system: String?
    var code: String?
    var unit: String?
}

/// Random choices, by reference so that nested expressions can draw.
final class Dice {
    private var random: SeededGenerator

    init(_ random: SeededGenerator) { self.random = random }

    func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    func chance(_ percent: Int) -> Bool { number(1...100) <= percent }
    func pick<Item>(_ items: [Item]) -> Item { items[number(0...items.count - 1)] }

    /// Mostly a value, sometimes none.
    func maybe<Item>(_ make: () -> Item?) -> Item? { chance(80) ? make() : nil }

    func several<Item>(_ counts: ClosedRange<Int>, _ make: () -> Item) -> [Item] {
        (0..<number(counts)).map { _ in make() }
    }
}
