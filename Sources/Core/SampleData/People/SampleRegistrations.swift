import FHIR

/// Invented Patients for measuring record linkage: each person as first registered, and once more
/// with the errors of a registration desk.
///
/// People come in households of two, who share a family name, an address and a phone. One
/// household in twenty is a pair of twins, often with similar names and numbers.
package struct SampleRegistrations: Sendable {
    private struct Person {
        var given, family, gender, birth: String
        var street, postcode, phone, number: String?
        var isMarkedTwin = false
    }

    /// The system of their national identifier.
    package static let nationalSystem = NationalSystem.person

    private let seed: UInt64

    /// The same seed gives the same people.
    package init(seed: UInt64) { self.seed = seed }

    /// The person of this number, from 0, as a Patient in JSON.
    package func first(_ index: Int) -> [UInt8] { json(person(index)) }

    /// Their national identifier in `first`.
    package func nationalNumber(_ index: Int) -> String? { person(index).number }

    /// The same person as registered another time.
    package func second(_ index: Int) -> [UInt8] {
        var dice = Dice(seed: seed, "second", "\(index)")
        var person = person(index)
        if dice.chance(0.15) { person.given = Self.mistyped(person.given, &dice) }
        if dice.chance(0.03) { person.given = "\(person.given.prefix(1))." }
        if dice.chance(0.15) { person.family = Self.mistyped(person.family, &dice) }
        if dice.chance(0.04) { person.family = Self.family(&dice) }
        if dice.chance(0.08) { (person.given, person.family) = (person.family, person.given) }
        if dice.chance(0.1) { person.family = person.family.uppercased() }
        if dice.chance(0.06) { person.birth = Self.mistyped(day: person.birth, &dice) }
        if dice.chance(0.03) { person.birth = String(person.birth.prefix(dice.pick([4, 7]))) }
        if dice.chance(0.3) { Self.move(&person, &dice) }
        if dice.chance(0.1) {
            person.street = nil
            person.postcode = nil
        }
        if dice.chance(0.3) { person.phone = nil }
        if dice.chance(0.03) { person.number = person.number.map { "\($0.dropLast())X" } }
        if dice.chance(0.35) {
            person.number = dice.pick([nil, nil, "000-00-0000", "999-99-9999"])
        }
        person.isMarkedTwin = person.isMarkedTwin && dice.chance(0.5)
        return json(person)
    }

    private func person(_ index: Int) -> Person {
        var home = Dice(seed: seed, "household", "\(index / 2)")
        var person = Self.member(of: Self.family(&home), number: index - index % 2, &home)
        Self.move(&person, &home)
        let areTwins = home.chance(0.05)
        person.isMarkedTwin = areTwins && home.chance(0.3)
        guard index % 2 == 1 else { return person }
        var other = Self.member(of: person.family, number: index, &home)
        other.street = person.street
        other.postcode = person.postcode
        other.phone = person.phone
        guard areTwins else { return other }
        other.birth = person.birth
        other.isMarkedTwin = person.isMarkedTwin
        if other.given == person.given || home.chance(0.3) {
            other.given = person.given + "na"
            other.gender = person.gender
        }
        // The desk copied the sibling's number.
        if home.chance(0.2) { other.number = person.number }
        return other
    }

    private static func member(of family: String, number: Int, _ dice: inout Dice) -> Person {
        let isFemale = dice.chance(0.5)
        // Distinct for distinct people, since the factor is prime to the modulus.
        let national = Digits.padded((number + 1) * 387_420_489 % 1_000_000_000, 9)
        return Person(
            given: dice.pick(isFemale ? Names.female : Names.male), family: family,
            gender: isFemale ? "female" : "male",
            birth: (SampleDay(1935, 1, 1) + dice.below(90 * 365)).text,
            number: dice.chance(0.9) ? national : nil)
    }

    /// Half of the people have one of a few common names.
    private static func family(_ dice: inout Dice) -> String {
        let common = dice.pick(Names.family)
        return dice.chance(0.5)
            ? common : "\(common.prefix(3))\(dice.pick(Names.family).suffix(4).lowercased())"
    }

    private static func move(_ person: inout Person, _ dice: inout Dice) {
        person.street = "\(dice.between(1...999)) \(dice.pick(Names.streets))"
        person.postcode = Digits.padded(dice.below(500), 5)
        person.phone = "+1 555 \(Digits.padded(dice.below(10_000_000), 7))"
    }

    private static func mistyped(_ word: String, _ dice: inout Dice) -> String {
        var letters = Array(word)
        let place = dice.below(letters.count - 1)
        let letter = dice.pick(Array("aeioubdklmnrst"))
        switch dice.below(4) {
        case 0: letters.remove(at: place)
        case 1: letters.insert(letter, at: place)
        case 2: letters[place] = letter
        default: letters.swapAt(place, place + 1)
        }
        return String(letters)
    }

    private static func mistyped(day: String, _ dice: inout Dice) -> String {
        var digits = Array(day)
        digits[dice.pick([3, 6, 9])] = dice.pick(Array("0123456789"))
        let typed =
            dice.chance(0.3)
            ? "\(day.prefix(4))-\(day.suffix(2))\(day.dropFirst(4).prefix(3))" : String(digits)
        return SampleDay(typed)?.text == typed ? typed : day
    }

    private func json(_ person: Person) -> [UInt8] {
        let patient: JSONValue = [
            "resourceType": "Patient",
            "identifier": person.number.map {
                [
                    [
                        "type": .concept(
                            .identifierType, "NI", "National unique individual identifier"),
                        "system": .string(Self.nationalSystem), "value": .string($0),
                    ]
                ]
            },
            "name": [["family": .string(person.family), "given": [.string(person.given)]]],
            "telecom": person.phone.map { [["system": "phone", "value": .string($0)]] },
            "gender": .string(person.gender), "birthDate": .string(person.birth),
            "address": person.street.map {
                [["line": [.string($0)], "postalCode": person.postcode.map(JSONValue.string)]]
            },
            "multipleBirthBoolean": person.isMarkedTwin ? .boolean(true) : nil,
        ]
        return patient.bytes
    }
}
