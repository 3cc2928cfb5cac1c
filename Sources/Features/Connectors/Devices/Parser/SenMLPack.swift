import FHIR

/// A SenML pack in JSON (RFC 8428), with base fields and relative times resolved.
package struct SenMLPack: Sendable {
    package private(set) var readings: [SensorReading] = []
    /// Whether any time counts from `nowMs`.
    package private(set) var hasRelativeTimes = false

    /// Base fields hold until a later record replaces them.
    private struct Base {
        var name = ""
        var unit: String?
        var time = 0.0
        var value: Double?
        var sum: Double?
    }

    /// Times below 2^28 seconds are relative (section 4.5.3).
    private static let absoluteSecondsMin = Double(1 << 28)
    private static let version = 10
    /// Version 10 with secondary units (RFC 9100).
    private static let secondaryUnitsVersion = "26"

    /// - Parameter nowMs: from when relative times count, and which no time may be far ahead of.
    package init(_ bytes: [UInt8], nowMs: Int64) throws(DeviceInputError) {
        let root = try Fields.document(bytes, "the pack", bytesMax: DeviceLimits.packBytesMax)
        guard root.kind == .array else {
            throw DeviceInputError("a SenML pack must be a JSON array of records")
        }
        var base = Base()
        for (index, record) in root.elements.enumerated() {
            let fields = try Fields(record, "record \(index + 1)")
            try Self.update(&base, from: fields)
            try add(fields, base, nowMs)
            guard readings.count <= DeviceLimits.recordsMax else {
                throw DeviceInputError("the pack has over \(DeviceLimits.recordsMax) readings")
            }
        }
        guard !readings.isEmpty else { throw DeviceInputError("the pack has no readings") }
    }

    private static func update(_ base: inout Base, from fields: Fields) throws(DeviceInputError) {
        for (key, _) in fields.view.members where key.utf8.last == UInt8(ascii: "_") {
            throw fields.error("a field that ends in _ must be understood, and none is supported")
        }
        if fields.view["bver"]?.numberText != secondaryUnitsVersion {
            _ = try fields.integer("bver", in: 1...version)
        }
        base.name = try fields.text("bn") ?? base.name
        base.unit = try fields.text("bu") ?? base.unit
        base.time = try fields.number("bt") ?? base.time
        base.value = try fields.number("bv") ?? base.value
        base.sum = try fields.number("bs") ?? base.sum
    }

    private mutating func add(_ fields: Fields, _ base: Base, _ nowMs: Int64)
        throws(DeviceInputError)
    {
        var value = try Self.value(fields, base)
        var sum = try fields.number("s").map { own in base.sum.map { ($0 + own).denoised } ?? own }
        if value == nil, sum == nil {
            // A record may consist of base fields alone.
            if ["n", "t", "u"].allSatisfy({ fields.view[$0] == nil }) { return }
            // Beside its base field, a missing value or sum counts as zero (section 4.5.4).
            value = base.value.map { .number($0) }
            sum = base.sum
        }
        guard value != nil || sum != nil else {
            throw fields.error("it has no value; expected v, vs, vb, vd or s")
        }
        let name = base.name + (try fields.text("n") ?? "")
        guard Self.isName(name) else {
            throw fields.error(
                "bn and n must give a name of up to \(DeviceLimits.nameBytesMax) letters, digits "
                    + "and - : . / _")
        }
        let seconds = base.time + (try fields.number("t") ?? 0)
        let isRelative = seconds < Self.absoluteSecondsMin
        let timeMs = Int64((seconds * 1_000).rounded()) + (isRelative ? nowMs : 0)
        guard timeMs >= 0, timeMs <= nowMs + DeviceLimits.aheadMsMax else {
            throw fields.error(
                "its time is before 1970 or over 5 minutes ahead; SenML counts in seconds")
        }
        hasRelativeTimes = hasRelativeTimes || isRelative
        let unit = try fields.text("u") ?? base.unit
        if let value {
            readings.append(SensorReading(name: name, unit: unit, timeMs: timeMs, value: value))
        }
        if let sum {
            // A sum is the value's integral over time, so its unit is another (section 4.2).
            let unit = unit.map { $0 + ".s" }
            readings.append(
                SensorReading(name: name + "/sum", unit: unit, timeMs: timeMs, value: .number(sum)))
        }
    }

    private static func value(_ fields: Fields, _ base: Base) throws(DeviceInputError)
        -> SensorReading.Value?
    {
        var values: [SensorReading.Value] = []
        if let own = try fields.number("v") {
            values.append(.number(base.value.map { ($0 + own).denoised } ?? own))
        }
        for name in ["vs", "vd"] {
            let text = try fields.text(name, bytesMax: DeviceLimits.textBytesMax)
            if let text { values.append(.text(text)) }
        }
        if let flag = fields.view["vb"] {
            guard let flag = flag.bool else { throw fields.error("vb must be true or false") }
            values.append(.flag(flag))
        }
        guard values.count <= 1 else { throw fields.error("it has more than one value") }
        return values.first
    }

    /// Section 4.5.1, but a name may start with a separator, as LwM2M's do.
    static func isName(_ name: String) -> Bool {
        (1...DeviceLimits.nameBytesMax).contains(name.utf8.count)
            && name.utf8.allSatisfy {
                (0x2D...0x3A).contains($0) || (0x61...0x7A).contains($0 | 0x20) || $0 == 0x5F
            }
    }
}
