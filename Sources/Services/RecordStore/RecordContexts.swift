import FHIR
package import LedgerCore
import SearchIndex

/// By what a consent names records other than by themselves. The raw values are FHIR's.
package enum RecordContext: String, CaseIterable {
    /// A visit, a care plan or an episode: what belongs to it.
    case visit = "related"
    /// Somebody: what they wrote.
    case author = "authoredby"

    private static let visits: Set<String> = ["CarePlan", "Encounter", "EpisodeOfCare"]
    /// About no patient, so that everybody may name them.
    private static let workers: Set<String> = [
        "CareTeam", "Device", "Group", "Organization", "Practitioner", "PractitionerRole",
    ]
    private static let relatives: Set<String> = ["Patient", "RelatedPerson"]

    /// Of a record of this type; `nil` where it is none.
    package init?(type: String) {
        if RecordContext.visits.contains(type) {
            self = .visit
        } else if RecordContext.workers.contains(type) || RecordContext.relatives.contains(type) {
            self = .author
        } else {
            return nil
        }
    }

    /// Of `Type/id`.
    package init?(reference: String) { self.init(type: RecordContext.typeName(reference)) }

    static func typeName(_ reference: String) -> String {
        String(reference.prefix { $0 != "/" })
    }

    /// Whether a reference says something of a patient.
    package static func isPatients(_ reference: String) -> Bool {
        !workers.contains(typeName(reference))
    }

    /// Stands for one that is not here, or not any more, and may have been any. No record has this
    /// id.
    var absent: Identifier? {
        let byte: UInt8 = self == .visit ? 1 : 2
        return Identifier(repeatElement(byte, count: Identifier.size))
    }

    /// One of each.
    package static let allAbsent: [Identifier] = RecordContext.allCases.compactMap { $0.absent }

    /// What terms name, as `AccessRule.contexts`; `nil` where they are malformed.
    ///
    /// - Parameter forbids: whether it is about what may belong to them, too.
    package static func identifiers(
        of contexts: [WireTermsContext], forbids: Bool
    ) -> [Identifier]? {
        var found: Set<Identifier> = []
        for wire in contexts {
            guard let context = RecordContext(type: wire.type), let record = Identifier(wire.record)
            else { return nil }
            found.insert(record)
            if let person = Identifier(wire.person) { found.insert(person) }
            if forbids, let absent = context.absent { found.insert(absent) }
        }
        return found.sorted()
    }
}

/// What tells in the index to which visits, care plans and episodes a record belongs, and who wrote
/// it: a search row that no search parameter reaches.
enum ContextMark {
    private static let parameter = "cairn-context"
    /// Elements that say who wrote a resource, or said what it says.
    private static let authorElements = [
        "assessor", "asserter", "author", "contributor", "enterer", "expressedBy",
        "informationSource", "interpreter", "operator", "orderer", "performer", "prescriber",
        "recorder", "requester", "resultsInterpreter", "sender", "source",
    ]

    static func entries(of resource: JSONView, _ sidecar: Sidecar) -> [SearchEntry] {
        let names = names(in: resource, sidecar)
        guard !names.isEmpty else { return [] }
        // No reference has a blank.
        let code = names.joined(separator: " ")
        return [SearchEntry(parameter, .token(system: nil, code: code))]
    }

    /// `Type/id` of all that a resource belongs to and of who wrote it; where it does not say who,
    /// those on the ledger who wrote its versions. None of a Patient: who somebody is, is nobody's.
    static func names(in resource: JSONView, _ sidecar: Sidecar) -> [String] {
        guard sidecar.type != "Patient" else { return [] }
        if let origin = sidecar.origin { return origin.contexts.map(name(of:)) }
        var visits: Set<String> = []
        collectVisits(resource, into: &visits)
        let named = authors(of: resource)
        let writers =
            named.isEmpty ? (sidecar.earlierAuthors + [sidecar.author]).map(name(of:)) : named
        return visits.union(writers).sorted()
    }

    /// Elements that name a visit or an episode, if anything.
    private static let visitElements: [StaticString] = ["context", "encounter", "episodeOfCare"]
    /// Stands in the place of a type where a visit goes by its number alone.
    fileprivate static let numbered = "number"

    /// Of a visit that a reference names without saying where it is: laboratories know no other.
    private static func number(in reference: JSONView) -> String? {
        guard reference["reference"] == nil, let identifier = reference["identifier"],
            let value = identifier["value"]?.string
        else { return nil }
        let system = identifier["system"]?.string ?? ""
        return "\(numbered)/" + Hex.encode(Array("\(system)|\(value)".utf8))
    }

    /// Reads it back, as searches name an identifier.
    fileprivate static func identifier(_ number: String) -> TokenMatch? {
        let text = Hex.decode(number).map { String(decoding: $0, as: UTF8.self) }
        let parts = text?.split(separator: "|", maxSplits: 1, omittingEmptySubsequences: false)
            .map(String.init)
        guard let parts, parts.count == 2 else { return nil }
        return parts[0].isEmpty
            ? .anySystem(code: parts[1]) : .exact(system: parts[0], code: parts[1])
    }

    /// Of somebody on the ledger, and of all that another member said of a copy.
    private static func name(of id: Identifier) -> String { "ledger/\(id)" }

    private static func name(_ reference: String, _ context: RecordContext) -> String? {
        guard RecordContext(reference: reference) == context,
            case .relative(let type, let id, _) = ReferenceTarget(reference)
        else { return nil }
        return "\(type)/\(id)"
    }

    private static func collectVisits(_ view: JSONView, into names: inout Set<String>) {
        for element in view.elements { collectVisits(element, into: &names) }
        for (key, value) in view.members {
            guard key.isString("reference"), let text = value.string else {
                collectVisits(value, into: &names)
                if visitElements.contains(where: key.isString) {
                    names.formUnion(value.elementsOrSelf.compactMap(number))
                }
                continue
            }
            if let name = name(text, .visit) { names.insert(name) }
        }
    }

    private static func authors(of resource: JSONView) -> [String] {
        authorElements.flatMap { element -> [String] in
            // Of what is only intended, it says who is to do it.
            guard let values = resource[element],
                element != "performer" || resource["intent"] == nil
            else { return [] }
            return values.elementsOrSelf.compactMap { value in
                let who = value["actor"] ?? value
                if let text = who["reference"]?.string { return name(text, .author) }
                guard let identifier = who["identifier"],
                    identifier["system"]?.string == Records.personSystem
                else { return nil }
                return identifier["value"]?.string.flatMap { Identifier(hex: $0) }.map(name(of:))
            }
        }
    }

    /// The same names, out of the index.
    fileprivate static func names(in entries: [SearchEntry]) -> [String] {
        entries.flatMap { entry -> [String] in
            guard entry.parameter == parameter, case .token(_, let code) = entry.value else {
                return []
            }
            return code.split(separator: " ").map(String.init)
        }
    }

    /// Whether records of a type belong to others of which there may be talk, too.
    fileprivate static func leadsOn(_ type: String) -> Bool {
        type == "PractitionerRole" || RecordContext(type: type) == .visit
    }

    /// To what a visit belongs itself, and whose a role is.
    fileprivate static func outer(_ type: String, _ entries: [SearchEntry]) -> [String] {
        guard type != "PractitionerRole" else {
            return entries.compactMap { entry in
                guard entry.parameter == "practitioner",
                    case .reference("Practitioner"?, let id) = entry.value
                else { return nil }
                return "Practitioner/\(id)"
            }
        }
        // A plan that was made at a visit goes on after it.
        let outer = type == "CarePlan" ? ["CarePlan"] : ["Encounter", "EpisodeOfCare", numbered]
        return names(in: entries).filter { outer.contains(RecordContext.typeName($0)) }
    }
}

extension Records {
    /// Names that are looked up for one record: visits lie in others, also in a circle.
    private static let contextsMax = 256

    /// What the newest version of a record belongs to and who wrote it, as
    /// `AccessQuestion.contexts`.
    package func contexts(of data: AccessedData) throws -> [Identifier] {
        let entries = try index.ask { try $0.entries(data.record) }
        return try contexts(ContextMark.names(in: entries), of: data.record, data.type)
    }

    /// The same of one version.
    package func contexts(of stored: StoredVersion) throws -> [Identifier] {
        var names: [String] = []
        if stored.sidecar.form == .fhirJSON {
            let served = try JSONDocument(parsing: try stored.served()).root
            names = ContextMark.names(in: served, stored.sidecar)
        }
        return try contexts(names, of: stored.row.record, stored.row.type)
    }

    private func contexts(
        _ names: [String], of record: Identifier, _ type: String
    ) throws -> [Identifier] {
        var found: Set<Identifier> = RecordContext(type: type) == .visit ? [record] : []
        // A deletion does not say any more to what it belonged.
        if names.isEmpty, type != "Patient" { found.formUnion(RecordContext.allAbsent) }
        var names = names
        var known = Set(names)
        var place = 0
        while place < names.count {
            guard place < Records.contextsMax else {
                found.formUnion(RecordContext.allAbsent)
                break
            }
            let parts = names[place].split(separator: "/").map(String.init)
            place += 1
            guard parts.count == 2 else { continue }
            if parts[0] == ContextMark.numbered {
                let visits = try visits(numbered: parts[1])
                // One that is not here may be any.
                if visits.isEmpty, let absent = RecordContext.visit.absent { found.insert(absent) }
                names += visits.filter { known.insert($0).inserted }
                continue
            }
            // References to copies, and to what was erased, have the id on the ledger.
            if let id = Identifier(hex: parts[1]) { found.insert(id) }
            guard let context = RecordContext(type: parts[0]) else { continue }
            let current = try index.current(type: parts[0], fhirID: parts[1])
            if let current { found.insert(current.record) }
            let leadsOn = ContextMark.leadsOn(parts[0])
            guard let row = current, !leadsOn || !row.deleted else {
                if let absent = context.absent { found.insert(absent) }
                continue
            }
            guard leadsOn else { continue }
            let entries = try index.ask { try $0.entries(row.record) }
            for name in ContextMark.outer(parts[0], entries) where known.insert(name).inserted {
                names.append(name)
            }
        }
        return found.sorted()
    }

    /// `Type/id` of this member's visits and episodes that have a number.
    private func visits(numbered number: String) throws -> [String] {
        guard let identifier = ContextMark.identifier(number) else { return [] }
        return try ["Encounter", "EpisodeOfCare"].flatMap { type -> [String] in
            let query = IndexQuery(
                type: type,
                clauses: [.token(parameter: "identifier", anyOf: [identifier]), CopyMark.absent],
                limit: Records.contextsMax)
            return try index.rows(query, in: .whole).map(\.row.reference)
        }
    }
}
