import CairnKit
import FoundationEssentials

/// What the index keeps of a Patient for matching.
struct Registration: Codable, Sendable {
    var demographics: Demographics
    /// The ledger ids of the people whose own record it is.
    var people: [String]
    /// The FHIR ids of the Patients that replace it.
    var replacedBy: [String]

    init(_ patient: JSONView) {
        demographics = Demographics(patient)
        people = patient.identifiers.filter { $0.person != nil }.compactMap(\.value)
        replacedBy = patient.survivorLinks.compactMap(\.patientID)
    }
}

/// A Patient in the index, this member's or a copy.
struct IndexedPatient: Sendable {
    let found: FoundRecord
    /// Its custodian.
    let member: Identifier
    let registration: Registration

    var record: Identifier { found.row.record }
    var isCopy: Bool { found.data.share != nil }

    func compared(with other: IndexedPatient) -> Comparison {
        Comparison(registration.demographics, other.registration.demographics)
    }
}

/// The search entries of Patients and of decisions about them. No search parameter reaches them.
///
/// They are written and erased with their records, so nothing here can be out of date. Except for
/// `block`, the look-ups may be made within a query.
struct IdentityIndex: Sendable {
    let records: Records
    let member: Identifier

    private static let parameter = "cairn-identity-key"
    private static let content = "cairn-identity"
    private static let replacing = "r|"
    private static let deciding = "l|"
    private static let owning = "p|"
    private static let copied = "c|"
    private static let guarded = "g|"
    private static let guarding = "w|"
    private static let bucketed = "q|"

    static func entries(of resource: JSONView, _ row: VersionRow, isCopy: Bool) -> [SearchEntry] {
        if row.type == "Patient" {
            let patient = Registration(resource)
            let links = patient.replacedBy.map { replacing + $0 }
            let more =
                isCopy
                ? [copied] + patient.demographics.numbers.map { copied + Demographics.key(of: $0) }
                : patient.people.map { owning + $0 }
                    + ["\(bucketed)\(patient.demographics.matchBucket)"]
            return entries(patient, keys: patient.demographics.blockingKeys + links + more)
        }
        if !isCopy, Guardianship(resource) != nil,
            let text = resource.reference("patient")?.literal,
            case .relative("Patient", let ward, _) = ReferenceTarget(text)
        {
            let keys = Registration(resource).people.flatMap {
                ["\(guarded)\(ward)|\($0)", "\(guarding)\($0)|\(ward)"]
            }
            return keys.map { SearchEntry(parameter, .token(system: nil, code: $0)) }
        }
        guard !isCopy, let decision = LinkDecision(resource, row) else { return [] }
        return entries(decision, keys: decision.records.map { deciding + "\($0)" })
    }

    private static func entries(_ value: some Encodable, keys: [String]) -> [SearchEntry] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let json = FailureLog.attempt("indexing a patient's identity") { try encoder.encode(value) }
        guard let json else { return [] }
        return Set(keys).sorted().map { SearchEntry(Self.parameter, .token(system: nil, code: $0)) }
            + [SearchEntry(content, .text(String(decoding: json, as: UTF8.self)))]
    }

    private func stored<Value: Decodable>(_ record: Identifier) throws -> Value? {
        for entry in try records.index.ask({ try $0.entries(record) }) {
            guard entry.parameter == Self.content, case .text(let json) = entry.value else {
                continue
            }
            return try JSONDecoder().decode(Value.self, from: Data(json.utf8))
        }
        return nil
    }

    /// `false` while the Patients that an earlier release indexed are being read again.
    var isComplete: Bool { records.index.parameters.isComplete }

    /// `nil` where it is no Patient, or is deleted.
    func patient(_ record: Identifier) throws -> IndexedPatient? {
        try records.index.found(record: record).flatMap(patient)
    }

    func patient(_ found: FoundRecord) throws -> IndexedPatient? {
        let record = found.row.record
        guard found.row.type == "Patient", !found.row.deleted,
            let registration: Registration = try stored(record)
        else { return nil }
        let custodian =
            found.data.share == nil
            ? member : try records.state.record(record).flatMap { Identifier($0.custodian) }
        return custodian.map {
            IndexedPatient(found: found, member: $0, registration: registration)
        }
    }

    static func clause(key: String) -> IndexClause {
        .token(parameter: parameter, anyOf: [.noSystem(code: key)])
    }

    /// The Patients within a scope that share a blocking key with these demographics.
    func block(of demographics: Demographics, in scope: IndexScope) throws -> [FoundRecord] {
        var seen: Set<Identifier> = []
        return try demographics.blockingKeys.flatMap { key in
            let clause = Self.clause(key: key)
            let query = IndexQuery(type: "Patient", clauses: [clause], limit: Demographics.blockMax)
            return try records.index.rows(query, in: scope)
        }.filter { seen.insert($0.row.record).inserted }
    }

    func patients(with number: Demographics.Number) throws -> [Identifier] {
        try holders(of: Demographics.key(of: number))
    }

    /// The match keys of this member's Patients in a bucket.
    func matchKeys(inBucket bucket: Int) throws -> Set<String> {
        try holders(of: "\(Self.bucketed)\(bucket)").reduce(into: []) { keys, record in
            let registration: Registration? = try stored(record)
            keys.formUnion(registration?.demographics.matchKeys ?? [])
        }
    }

    func patients(replacedBy fhirID: String) throws -> [Identifier] {
        try holders(of: Self.replacing + fhirID)
    }

    /// The people whom RelatedPersons name as a patient's guardians, at any time.
    func guardians(of fhirID: String) throws -> [String] {
        try keys(after: "\(Self.guarded)\(fhirID)|", type: GuardianMark.type).map(\.rest)
    }

    /// The Patients whose guardian a person is at any time; without a person, anybody.
    func wards(of person: Identifier? = nil) throws -> [Identifier] {
        try keys(after: Self.guarding + (person?.description ?? ""), type: GuardianMark.type)
            .compactMap { $0.rest.split(separator: "|").last }
            .compactMap { try records.index.current(type: "Patient", fhirID: String($0))?.record }
    }

    /// This member's Patients that are a person's own record.
    func patients(ofPerson person: Identifier) throws -> [Identifier] {
        try holders(of: Self.owning + "\(person)")
    }

    func decisions(about record: Identifier) throws -> [LinkDecision] {
        try holders(of: Self.deciding + "\(record)", type: LinkDecision.type).compactMap(stored)
    }

    /// Whether any Patient is replaced, or any decision was made.
    func hasManualLinks() throws -> Bool {
        try !keys(after: Self.replacing).isEmpty
            || !keys(after: Self.deciding, type: LinkDecision.type).isEmpty
    }

    /// Every Patient that has a link, and some that have none.
    func linkable() throws -> Set<Identifier> {
        let decided = try keys(after: Self.deciding, type: LinkDecision.type)
        var all = Set(decided.compactMap { Identifier(hex: $0.rest) })
        all.formUnion(try keys(after: Self.owning).map(\.record) + wards())
        for (survivor, record) in try keys(after: Self.replacing) {
            all.insert(record)
            if let row = try records.index.current(type: "Patient", fhirID: survivor) {
                all.insert(row.record)
            }
        }
        for (key, copy) in try keys(after: Self.copied) {
            all.formUnion(key.isEmpty ? [copy] : try holders(of: key))
        }
        return all
    }

    /// All records that have a key.
    func holders(of key: String, type: String = "Patient") throws -> [Identifier] {
        // No key contains a space, and every character of a key sorts after the space.
        try records.index.ask {
            try $0.codes(from: key, below: key + " ", of: Self.parameter, types: [type])
        }.map(\.record)
    }

    /// The keys with one of the prefixes above, after which comes ASCII.
    private func keys(after prefix: String, type: String = "Patient") throws
        -> [(rest: String, record: Identifier)]
    {
        try records.index.ask {
            try $0.codes(from: prefix, below: prefix + "~", of: Self.parameter, types: [type])
        }.map { (String($0.code.dropFirst(prefix.count)), $0.record) }
    }
}
