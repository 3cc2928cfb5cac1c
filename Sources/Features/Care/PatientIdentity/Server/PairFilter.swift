import CairnKit

/// Tells of which pairs a reader may see both Patients, for one request. It audits nothing.
///
/// After some refusals it lists the Patients that the reader may reach, and decides only about
/// those. So a reader who sees little of a long queue does not pay for the rest.
struct PairFilter {
    private let reader: RecordReader
    private var verdicts: [Identifier: Bool] = [:]
    private var refusals = 0
    /// At least the Patients that the reader may see; `nil` if that may be any.
    private var reach: Set<Identifier>?

    /// As many refusals as a search accepts before it lists the reader's patients.
    private static let refusalsMax = 16

    init(_ reader: RecordReader) { self.reader = reader }

    /// A Patient that no longer exists may pass.
    mutating func admits(_ pair: PatientPair) throws -> Bool {
        if let reach, !reach.contains(pair.first) || !reach.contains(pair.second) { return false }
        guard try mayRead(pair.first) else { return false }
        return try mayRead(pair.second)
    }

    private mutating func mayRead(_ record: Identifier) throws -> Bool {
        if let known = verdicts[record] { return known }
        let isPermitted = try reader.records.index.found(record: record).map(reader.mayRead) ?? true
        verdicts[record] = isPermitted
        guard !isPermitted else { return true }
        refusals += 1
        if refusals == Self.refusalsMax,
            let bound = try reader.scope.bound?(IndexQuery(type: "Patient"))
        {
            reach = Set(try patients(within: bound))
        }
        return false
    }

    /// The Patients that match a bound, which may name more subjects than one query takes.
    private func patients(within bound: IndexClause) throws -> [Identifier] {
        switch bound {
        case .any(let clauses): return try clauses.flatMap { try patients(within: $0) }
        case .subject(let subjects) where subjects.isEmpty: return []
        case .subject(let subjects) where subjects.count > IndexLimits.alternativesMax:
            let half = subjects.count / 2
            return try patients(within: .subject(anyOf: Array(subjects[..<half])))
                + patients(within: .subject(anyOf: Array(subjects[half...])))
        default:
            var records = [Identifier]()
            let query = IndexQuery(type: "Patient", clauses: [bound])
            try reader.records.index.scan(query, chains: .whole) { records.append($0.record) }
            return records
        }
    }
}
