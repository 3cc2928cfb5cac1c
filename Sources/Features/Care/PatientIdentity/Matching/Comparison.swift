/// FHIR's match-grade.
package enum MatchGrade: String, CaseIterable, Codable, Sendable {
    case possible, probable, certain
}

/// How one field of two Patients compares.
enum Agreement: String, Sendable {
    case same
    /// As after a typing error.
    case close
    /// One says less than the other: an initial, half of a double name, a year of birth.
    case partial
    case different
    /// At least one of them lacks it.
    case missing
}

/// The evidence that two Patients are one person, after Fellegi and Sunter (1969). It is symmetric.
struct Comparison: Sendable {
    private(set) var family = Agreement.missing
    private(set) var given = Agreement.missing
    private(set) var birth = Agreement.missing
    private(set) var gender = Agreement.missing
    private(set) var national = Agreement.missing
    private(set) var street = Agreement.missing
    private(set) var contact = Agreement.missing
    /// Whether one has the family name where the other has the given name.
    private(set) var isSwapped = false
    /// Whether they share an identifier of any kind.
    private(set) var sharesNumber = false
    /// Whether either is marked as one of a multiple birth, or they look like twins.
    private(set) var mayBeTwins = false
    /// In bits: the sum over the fields of log2(m/u), where m and u are the chances of that
    /// agreement for one person and for two. The values are set from typical frequencies.
    private(set) var weight = 0.0
    private var isOtherBirth = false

    /// A matching full name alone reaches this weight.
    private static let possibleWeight = 14.0
    /// A full name and the birth date reach it, even with a typing error and another address.
    private static let probableWeight = 24.0
    /// A household shares address and phone, so together they count little more than one does.
    private static let householdWeightMax = 10.0

    init(_ left: Demographics, _ right: Demographics) {
        compareNames(left.names, right.names)
        compareNumbers(left.numbers, right.numbers)
        birth = Self.birth(left.birth, right.birth)
        if let one = left.gender, let other = right.gender {
            gender = one == other ? .same : .different
        }
        street = Self.best(left.streets, right.streets, isClose: Self.isSameStreet)
        contact = Self.best(left.contacts, right.contacts) { _, _ in false }
        let postcode = Self.best(left.postcodes, right.postcodes) { _, _ in false }
        let household =
            street.weight(9, close: 7, different: -1) + contact.weight(9, different: -0.5)
            + postcode.weight(3, different: -0.5)
        weight += birth.weight(14, close: 7, partial: 6, different: -7)
        weight += gender.weight(1, different: -4.5) + min(household, Self.householdWeightMax)
        if let one = left.birthOrder, let other = right.birthOrder { isOtherBirth = one != other }
        mayBeTwins =
            left.isMultipleBirth || right.isMultipleBirth
            || birth == .same && family == .same && (given == .different || gender == .different)
    }

    /// `nil` where they are taken to be two people.
    var grade: MatchGrade? {
        if sharesNumber {
            if hasMatchingDemographics { return .certain }
            let isContradicted = [family, given, birth, gender, national].contains(.different)
            return mayBeTwins || isContradicted && weight < 2 * Self.possibleWeight
                ? .possible : .probable
        }
        let hasOtherNumber = national == .different || national == .close
        // Relatives at one address: they differ in a number and in more than a spelling.
        if hasOtherNumber, given == .different || birth == .different { return nil }
        guard weight >= Self.possibleWeight, !isOtherBirth else { return nil }
        let isDoubtful = mayBeTwins || national == .different || birth == .different
        return weight >= Self.probableWeight && !isDoubtful ? .probable : .possible
    }

    /// Whether they may be linked without anyone looking.
    var permitsAutomaticLink: Bool { national == .same && hasMatchingDemographics }

    /// Whether the given name and the birth date leave it open that they are one person.
    var isPlausible: Bool { given != .different && birth != .different }

    /// The given name must be the same: Daniel and Daniela may be twins under one number.
    var hasMatchingDemographics: Bool {
        given == .same && birth == .same && !mayBeTwins && national != .different
            && national != .close && (family == .same || family == .close && !isSwapped)
    }

    /// From 0 to 1, in a band of its own for each grade. It ranks, and is no probability.
    var score: Double {
        let (low, span) =
            switch grade {
            case .certain: (0.95, 0.05)
            case .probable: (0.7, 0.25)
            case .possible: (0.4, 0.3)
            case nil: (0.0, 0.4)
            }
        let bits = max(weight, 0)
        return ((low + span * bits / (bits + Self.probableWeight)) * 10_000).rounded() / 10_000
    }

    private mutating func compareNames(_ left: [Demographics.Name], _ right: [Demographics.Name]) {
        var best: Double?
        func take(_ family: Agreement, _ given: Agreement, isSwapped: Bool) {
            let bits =
                family.weight(8, close: 6, partial: 5.5, different: -4)
                + given.weight(6.5, close: 4.5, partial: 2.5, different: -5)
                - (isSwapped ? 0.25 : 0)
            guard bits > best ?? -.infinity else { return }
            best = bits
            self.family = family
            self.given = given
            self.isSwapped = isSwapped
        }
        for one in left {
            for other in right {
                take(
                    Self.family(one.family, other.family), Self.given(one.given, other.given),
                    isSwapped: false)
                let crossed = [
                    Self.family(one.family, other.given), Self.family(one.given, other.family),
                ]
                guard !crossed.contains(.different), !crossed.contains(.missing) else { continue }
                // It is unknown which is the given name, so the weaker agreement is counted for it.
                let weaker = [Agreement.partial, .close].first(where: crossed.contains) ?? .same
                take(crossed.contains(.same) ? .same : .close, weaker, isSwapped: true)
            }
        }
        weight += best ?? 0
    }

    private mutating func compareNumbers(
        _ left: [Demographics.Number], _ right: [Demographics.Number]
    ) {
        var found: [String: Agreement] = [:]
        for one in left {
            for other in right where one.system == other.system {
                sharesNumber = sharesNumber || one.value == other.value
                guard one.isNational || other.isNational else { continue }
                let agreement = Self.best(
                    [one.value], [other.value], isClose: Spelling.isOneEditApart)
                if agreement == .same || found[one.system, default: .different] == .different {
                    found[one.system] = agreement
                }
            }
        }
        // A mismatch in one identifier system outweighs a match in another.
        national = [.different, .close, .same].first(where: found.values.contains) ?? .missing
        weight += national.weight(20, close: 4, different: -8)
        if sharesNumber, national != .same { weight += 16 }
    }

    private static func family(_ left: [String], _ right: [String]) -> Agreement {
        guard !left.isEmpty, !right.isEmpty else { return .missing }
        let one = left.joined()
        let other = right.joined()
        if one == other { return .same }
        if Spelling.isClose(one, other) { return .close }
        // Particles such as "van" and "de" are shared by strangers.
        return left.contains { $0.utf8.count > 3 && right.contains($0) } ? .partial : .different
    }

    private static func given(_ left: [String], _ right: [String]) -> Agreement {
        guard let one = left.first, let other = right.first else { return .missing }
        // A middle name may be left out, but two different ones count.
        if left.joined() == right.joined() || zip(left, right).allSatisfy({ $0 == $1 }) {
            return .same
        }
        if Spelling.isClose(left.joined(), right.joined()) { return .close }
        if one != other, Spelling.isClose(one, other) { return .close }
        if Spelling.isCloseWithFForPH(one, other) { return .close }
        let isShortened = one.hasPrefix(other) || other.hasPrefix(one)
        return isShortened || left.contains(other) || right.contains(one) ? .partial : .different
    }

    private static func birth(_ left: String?, _ right: String?) -> Agreement {
        guard let left, let right else { return .missing }
        guard left.utf8.count == 8, right.utf8.count == 8 else {
            return left.hasPrefix(right) || right.hasPrefix(left) ? .partial : .different
        }
        if left == right { return .same }
        let swapped = left.prefix(4) + left.suffix(2) + left.dropFirst(4).prefix(2)
        return swapped == right || Spelling.isOneEditApart(left, right) ? .close : .different
    }

    /// Also "12 Elm St" and "12 Elm Street", but not two house numbers.
    private static func isSameStreet(_ left: String, _ right: String) -> Bool {
        func digits(_ text: String) -> [UInt8] { text.utf8.filter { $0 <= UInt8(ascii: "9") } }
        return digits(left) == digits(right)
            && (left.hasPrefix(right) || right.hasPrefix(left) || Spelling.isClose(left, right))
    }

    private static func best(
        _ left: [String], _ right: [String], isClose: (String, String) -> Bool
    ) -> Agreement {
        guard !left.isEmpty, !right.isEmpty else { return .missing }
        if left.contains(where: right.contains) { return .same }
        return left.contains { one in right.contains { isClose(one, $0) } } ? .close : .different
    }
}

extension Agreement {
    fileprivate func weight(
        _ same: Double, close: Double = 0, partial: Double = 0, different: Double
    ) -> Double {
        switch self {
        case .same: same
        case .close: close
        case .partial: partial
        case .different: different
        case .missing: 0
        }
    }
}
