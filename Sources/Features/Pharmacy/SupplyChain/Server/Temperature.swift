import EPCIS

/// In thousandths of a degree Celsius. JSON has it in degrees.
package struct Temperature: Hashable, Comparable, Sendable, Codable, CustomStringConvertible {
    let milli: Int

    /// Far beyond what a logger survives; readings past it count as this.
    private static let limit = 1_000.0

    var degrees: Double { Double(milli) / 1_000 }

    init(milli: Int) { self.milli = milli }

    init?(celsius: Double) {
        guard !celsius.isNaN else { return nil }
        milli = Int((min(max(celsius, -Temperature.limit), Temperature.limit) * 1_000).rounded())
    }

    /// A number in the unit with this UN/ECE code; `nil` for other units.
    init?(_ text: String, unit: String = "CEL") {
        guard let value = Double(text) else { return nil }
        switch unit {
        case "CEL": self.init(celsius: value)
        case "FAH": self.init(celsius: (value - 32) * 5 / 9)
        case "KEL": self.init(celsius: value - 273.15)
        default: return nil
        }
    }

    package init(from decoder: any Decoder) throws {
        milli = Temperature(celsius: try Double(from: decoder))?.milli ?? 0
    }

    package func encode(to encoder: any Encoder) throws {
        try degrees.encode(to: encoder)
    }

    package static func < (left: Self, right: Self) -> Bool { left.milli < right.milli }

    /// Degrees, without the unit and without trailing zeros.
    package var description: String {
        var fraction = String(1_000 + abs(milli) % 1_000).dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        return (milli < 0 ? "-" : "") + "\(abs(milli) / 1_000)"
            + (fraction.isEmpty ? "" : ".\(fraction)")
    }
}

extension SensorReading {
    /// Its values, if they are temperatures. Without a unit they are degrees Celsius.
    var temperatures: [Temperature] {
        type == "Temperature" ? values.compactMap { Temperature($0, unit: uom ?? "CEL") } : []
    }

    /// Whether a device reports an excursion without saying how far it went.
    var isTemperatureAlarm: Bool { type == "Temperature" && isAlarm && values.isEmpty }
}
