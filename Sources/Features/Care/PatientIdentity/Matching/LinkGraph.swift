import CairnKit

/// Two Patients by their ledger ids, in no order.
struct PatientPair: Hashable, Comparable, Sendable {
    let first: Identifier
    let second: Identifier

    init(_ one: Identifier, _ other: Identifier) {
        first = min(one, other)
        second = max(one, other)
    }

    func contains(_ record: Identifier) -> Bool { first == record || second == record }

    static func < (left: Self, right: Self) -> Bool {
        (left.first, left.second) < (right.first, right.second)
    }
}

/// Why two Patients are linked, the strongest reason first.
enum LinkBasis: String, CaseIterable, Sendable {
    case staff
    /// One has a `replaced-by` link to the other.
    case merge
    case patient
    case automatic

    /// Those that staff have decided.
    static let manual: [LinkBasis] = [.staff, .merge]
}

/// Links and prohibitions between a few Patients, and the people that follow from them.
///
/// The result depends on no order of arrival, so every Patient of a person gives the same one.
struct LinkGraph: Sendable {
    private(set) var links: [PatientPair: LinkBasis] = [:]
    /// Pairs that staff have declared to be different people. No chain of links joins them.
    var apart: Set<PatientPair> = []
    /// Pairs that no automatic link may join, even through others.
    var doubtful: Set<PatientPair> = []

    /// A person has a Patient at some members and a few duplicates. More are a fault in the data.
    static let patientsMax = 32

    /// Adds a link, unless the pair has a stronger one.
    mutating func add(_ pair: PatientPair, _ basis: LinkBasis) {
        guard pair.first != pair.second else { return }
        links[pair] = LinkBasis.allCases.first { $0 == basis || $0 == links[pair] }
    }

    mutating func removeLink(_ pair: PatientPair) { links[pair] = nil }

    /// Whether staff have declared any Patient in `some` to be a different person from any in
    /// `others`.
    func separates(_ some: Set<Identifier>, from others: Set<Identifier>) -> Bool {
        some.contains { one in others.contains { apart.contains(PatientPair(one, $0)) } }
    }

    /// The Patients that are the same person as this one, itself included.
    ///
    /// - Parameter bases: the links that count.
    func person(of record: Identifier, by bases: [LinkBasis] = LinkBasis.allCases) -> Set<
        Identifier
    > {
        var people = People()
        for basis in bases {
            var pairs = links.filter { $0.value == basis }.keys.sorted()
            var barred = apart
            if basis == .automatic {
                barred.formUnion(doubtful)
                pairs = unambiguous(pairs, people, barred)
            }
            for pair in pairs where !people.isSplit(pair.first, pair.second, by: barred) {
                people.join(pair)
            }
        }
        return people[record]
    }

    /// The pairs without the links of any Patient that matches two Patients who are kept apart.
    /// Staff must decide which of the two it is.
    private func unambiguous(
        _ pairs: [PatientPair], _ people: People, _ barred: Set<PatientPair>
    ) -> [PatientPair] {
        guard !barred.isEmpty else { return pairs }
        let open = pairs.filter { !people.isSplit($0.first, $0.second, by: barred) }
        let ambiguous = Set(open.flatMap { [$0.first, $0.second] }).filter { record in
            let own = people[record]
            let matched = Set(
                open.filter { own.contains($0.first) || own.contains($0.second) }
                    .flatMap { people[$0.first].union(people[$0.second]) })
            return barred.contains {
                matched.contains($0.first) && matched.contains($0.second)
                    && !people[$0.first].contains($0.second)
            }
        }
        return open.filter { !ambiguous.contains($0.first) && !ambiguous.contains($0.second) }
    }

    private struct People {
        private var sets: [Identifier: Set<Identifier>] = [:]

        subscript(record: Identifier) -> Set<Identifier> { sets[record] ?? [record] }

        func isSplit(_ one: Identifier, _ other: Identifier, by barred: Set<PatientPair>) -> Bool {
            self[one].contains { left in
                self[other].contains { barred.contains(PatientPair(left, $0)) }
            }
        }

        mutating func join(_ pair: PatientPair) {
            let joined = self[pair.first].union(self[pair.second])
            for record in joined { sets[record] = joined }
        }
    }
}
