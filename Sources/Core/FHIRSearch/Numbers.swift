import FHIRPath
import Foundation
import SearchIndex
import Synchronization

extension Double {
    /// An integer that sorts as the number does: the index keeps ranges of integers.
    var ordinal: Int64 {
        let bits = Int64(bitPattern: (self == 0 ? 0 : self).bitPattern)
        return bits < 0 ? bits ^ .max : bits
    }
}

extension SearchValue {
    static func range(_ low: Double, _ high: Double) -> SearchValue {
        .date(lowMs: low.ordinal, highMs: high.ordinal)
    }
}

/// How a UCUM unit converts to base units.
struct UnitScale: Sendable {
    let baseUnits: String
    private let factor: Double
    private let offset: Double

    /// A cache, since records use few units and exact arithmetic is slow.
    private static let known = Mutex<[String: UnitScale?]>([:])
    private static let knownMax = 4_096

    /// Nil where the code is not valid UCUM.
    init?(_ code: String) {
        let scale = Self.known.withLock { $0[code] } ?? Self.compute(code)
        guard let scale else { return nil }
        self = scale
    }

    private init(baseUnits: String, factor: Double, offset: Double) {
        self.baseUnits = baseUnits
        self.factor = factor
        self.offset = offset
    }

    private static func compute(_ code: String) -> UnitScale? {
        guard let zero = UCUM.canonical(ExactDecimal(0), unit: code),
            let one = UCUM.canonical(ExactDecimal(1), unit: code),
            let factor = Double((one.value - zero.value).description),
            let offset = Double(zero.value.description), factor.isNormal
        else { return nil }
        let scale = UnitScale(baseUnits: one.unit, factor: factor, offset: offset)
        known.withLock { known in
            if known.count >= knownMax { known.removeAll() }
            known[code] = scale
        }
        return scale
    }

    /// Converts to base units, rounded to 13 digits so that 1 g equals 1000 mg. An exclusive bound
    /// stays one ulp from its value.
    func canonical(_ value: Double) -> Double {
        let rounded = Self.rounded(value)
        let result = Self.rounded(rounded * factor + offset)
        guard value.isFinite else { return value }
        if value == rounded.nextDown { return result.nextDown }
        return value == rounded.nextUp ? result.nextUp : result
    }

    private static func rounded(_ value: Double) -> Double {
        guard value.isNormal else { return abs(value) < 1 ? 0 : value }
        let digits = 12 - log10(abs(value)).rounded(.down)
        let scale = pow(10, abs(digits))
        guard scale.isFinite else { return value }
        return digits < 0 ? (value / scale).rounded() * scale : (value * scale).rounded() / scale
    }
}
