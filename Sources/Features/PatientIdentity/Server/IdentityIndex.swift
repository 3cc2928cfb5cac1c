import FHIR
import FoundationEssentials
import LedgerCore
import LedgerRuntime
import RecordStore
import SearchIndex

/// What the index keeps of a Patient for matching.
struct Registration: Codable, Sendable {
    var demographics: Demographics
    /// The ledger ids of the people whose own record it is.
    var people: [String]
    /// The FHIR ids of the Patients that replace it.
    var replacedBy: [String]

    init(_ patient: JSONView) {
        demographics = Demographics(patient)
        people = (patient["identifier"].map { Array($0.elements) } ?? []).compactMap {
            $0["system"]?.string == Records.personSystem ? $0["value"]?.string : nil
        }.filter { Identifier(hex: $0) != nil }
        replacedBy = (patient["link"].map { Array($0.elements) } ?? []).compactMap {
            $0["type"]?.string == "replaced-by" ? Registration.target(of: $0) : nil
        }
    }

    /// The FHIR id of the Patient that an element of `Patient.link` names.
    static func target(of link: JSONView) -> String? {
        guard let text = link["other"]?["reference"]?.string,
            case .relative("Patient", let id, _) = ReferenceTarget(text)
        else { return nil }
        return id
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

    static func entries(of resource: JSONView, _ row: VersionRow, isCopy: Bool) -> [SearchEntry] {
        if row.type == "Patient" {
            let patient = Registration(resource)
            let links = patient.replacedBy.map { replacing + $0 }
            let more =
                isCopy
                ? [copied] + patient.demographics.numbers.map { copied + Demographics.key(of: $0) }
                : patient.people.map { owning + $0 }
            return entries(patient, keys: patient.demographics.blockingKeys + links + more)
        }
        guard !isCopy, let decision = LinkDecision(resource, row) else { return [] }
        return entries(decision, keys: decision.records.map { deciding + "\($0)" })
    }

    private static func entries(_ value: some Encodable, keys: [String]) -> [SearchEntry] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        guard let json = try? encoder.encode(value) else { return [] }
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

    /// The Patients within a scope that share a blocking key with these demographics.
    func block(of demographics: Demographics, in scope: IndexScope) throws -> [FoundRecord] {
        var seen: Set<Identifier> = []
        return try demographics.blockingKeys.flatMap { key in
            let clause = IndexClause.token(parameter: Self.parameter, anyOf: [.noSystem(code: key)])
            let query = IndexQuery(type: "Patient", clauses: [clause], limit: Demographics.blockMax)
            return try records.index.rows(query, in: scope)
        }.filter { seen.insert($0.row.record).inserted }
    }

    func patients(with number: Demographics.Number) throws -> [Identifier] {
        try holders(of: Demographics.key(of: number))
    }

    func patients(replacedBy fhirID: String) throws -> [Identifier] {
        try holders(of: Self.replacing + fhirID)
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
        all.formUnion(try keys(after: Self.owning).map(\.record))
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

    private func holders(of key: String, type: String = "Patient") throws -> [Identifier] {
        // No key has a space, and every character in one sorts behind it.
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
