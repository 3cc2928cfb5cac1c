/// A resolved SenML record.
package struct SensorReading: Hashable, Sendable {
    /// What was measured.
    package enum Value: Hashable, Sendable {
        case number(Double)
        case flag(Bool)
        case text(String)
    }

    /// Base name and name together.
    package let name: String
    package let unit: String?
    /// Milliseconds since 1970.
    package let timeMs: Int64
    package let value: Value

    /// Whether the name is `short`, or ends with it after a separator.
    package func isNamed(_ short: String) -> Bool {
        guard name.utf8.reversed().starts(with: short.utf8.reversed()) else { return false }
        return name.utf8.dropLast(short.utf8.count).last.map(":/".utf8.contains) ?? true
    }

    /// Whether the device reports an alarm: the name ends in `alarm` in any case, and is set.
    package var isDeviceAlarm: Bool {
        name.utf8.suffix(5).lazy.map { $0 | 0x20 }.elementsEqual("alarm".utf8)
            && ![.flag(false), .number(0), .text("")].contains(value)
    }
}

extension Double {
    /// As a JSON number, without a fraction if it is whole.
    package var decimalText: String { Int64(exactly: self).map { "\($0)" } ?? "\(self)" }

    /// Without the noise that adding decimal fractions leaves. At least nine digits stay.
    package var denoised: Double {
        guard (1e-13..<1e6).contains(abs(self)) else { return self }
        var scale = 1e9
        while abs(self) * scale < 1e8 { scale *= 10 }
        return (self * scale).rounded() / scale
    }
}
