import FHIR
package import LedgerCore
import SearchIndex

/// How a consent selects records indirectly. The raw values are FHIR's.
package enum RecordContext: String, CaseIterable {
    /// The records that belong to a visit, care plan or episode.
    case visit = "related"
    /// The records by an author.
    case author = "authoredby"

    private static let visits: Set<String> = ["CarePlan", "Encounter", "EpisodeOfCare"]
    /// Author types that belong to no patient, so any consent may name them.
    private static let workers: Set<String> = [
        "CareTeam", "Device", "Group", "Organization", "Practitioner", "PractitionerRole",
    ]
    private static let relatives: Set<String> = ["Patient", "RelatedPerson"]

    /// The context that a resource type provides; `nil` if none.
    package init?(type: String) {
        if RecordContext.visits.contains(type) {
            self = .visit
        } else if RecordContext.workers.contains(type) || RecordContext.relatives.contains(type) {
            self = .author
        } else {
            return nil
        }
    }

    /// The context that a `Type/id` reference provides.
    package init?(reference: String) { self.init(type: RecordContext.typeName(reference)) }

    static func typeName(_ reference: String) -> String {
        String(Substring(reference.utf8.prefix { $0 != UInt8(ascii: "/") }))
    }

    /// Whether a reference's type can belong to a patient.
    package static func isPatients(_ reference: String) -> Bool {
        !workers.contains(typeName(reference))
    }

    /// A placeholder id for a missing context, which could be any. No record has this id.
    var absent: Identifier? {
        let byte: UInt8 = self == .visit ? 1 : 2
        return Identifier(repeatElement(byte, count: Identifier.size))
    }

    /// The placeholders of all kinds of context.
    package static let allAbsent: [Identifier] = RecordContext.allCases.compactMap { $0.absent }

    /// The contexts in consent terms, as `AccessRule.contexts`; `nil` if they are malformed.
    ///
    /// - Parameter forbids: also match records whose context is missing.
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

/// An internal index entry with a record's visits, care plans, episodes and authors.
enum ContextMark {
    private static let parameter = "cairn-context"
    /// Elements that name a resource's author or source.
    private static let authorElements: KeySet = [
        "assessor", "asserter", "author", "contributor", "enterer", "expressedBy",
        "informationSource", "interpreter", "operator", "orderer", "performer", "prescriber",
        "recorder", "requester", "resultsInterpreter", "sender", "source",
    ]

    static func entries(of resource: JSONView, _ sidecar: Sidecar) -> [SearchEntry] {
        let names = names(in: resource, sidecar)
        guard !names.isEmpty else { return [] }
        // References contain no spaces.
        let code = names.joined(separator: " ")
        return [SearchEntry(parameter, .token(system: nil, code: code))]
    }

    /// `Type/id` of a resource's visits and authors. If it names no author, the ledger authors of
    /// its versions are used. A Patient has none.
    static func names(in resource: JSONView, _ sidecar: Sidecar) -> [String] {
        guard sidecar.type != "Patient" else { return [] }
        if let origin = sidecar.origin { return origin.contexts.map(name(of:)) }
        let named = authors(of: resource)
        let writers =
            named.isEmpty ? (sidecar.earlierAuthors + [sidecar.author]).map(name(of:)) : named
        return Set(visits(of: resource) + writers).sorted()
    }

    /// Literal references, and the elements that name a visit or an episode, if anything.
    private static let visitElements: KeySet = [
        "reference", "context", "encounter", "episodeOfCare",
    ]
    /// The pseudo-type for a visit known only by its identifier.
    fileprivate static let numbered = "number"

    /// The name for a visit referenced only by identifier, as laboratories do.
    private static func number(in reference: JSONView) -> String? {
        guard reference["reference"] == nil, let identifier = reference["identifier"],
            let value = identifier["value"]?.string
        else { return nil }
        let system = identifier["system"]?.string ?? ""
        return "\(numbered)/" + Hex.encode(Array("\(system)|\(value)".utf8))
    }

    /// Decodes such a name into an identifier search.
    fileprivate static func identifier(_ number: String) -> TokenMatch? {
        let text = Hex.decode(number).map { String(decoding: $0, as: UTF8.self) }
        let parts = text?.split(separator: "|", maxSplits: 1, omittingEmptySubsequences: false)
            .map(String.init)
        guard let parts, parts.count == 2 else { return nil }
        return parts[0].isEmpty
            ? .anySystem(code: parts[1]) : .exact(system: parts[0], code: parts[1])
    }

    /// The name for a person on the ledger, or for a context that a copy's custodian sent.
    private static func name(of id: Identifier) -> String { "ledger/\(id)" }

    private static func name(_ reference: String, _ context: RecordContext) -> String? {
        guard RecordContext(reference: reference) == context,
            case .relative(let type, let id, _) = ReferenceTarget(reference)
        else { return nil }
        return "\(type)/\(id)"
    }

    private static func visits(of resource: JSONView) -> [String] {
        var names: [String] = []
        visitElements.forEachMember(below: resource) { key, value in
            if !key.isString("reference") {
                names += value.elementsOrSelf.compactMap(number)
            } else if let name = value.string.flatMap({ name($0, .visit) }) {
                names.append(name)
            }
        }
        return names
    }

    private static func authors(of resource: JSONView) -> [String] {
        var names: [String] = []
        for (key, values) in resource.members where authorElements.contains(key) {
            // In a request, `performer` is who should act, not an author.
            if key.isString("performer"), resource["intent"] != nil { continue }
            names += values.elementsOrSelf.compactMap { value in
                let who = value["actor"] ?? value
                if let text = who["reference"]?.string { return name(text, .author) }
                return IdentifierView(who["identifier"])?.person.map(name(of:))
            }
        }
        return names
    }

    /// The context names stored in index entries.
    fileprivate static func names(in entries: [SearchEntry]) -> [String] {
        entries.flatMap { entry -> [String] in
            guard entry.parameter == parameter, case .token(_, let code) = entry.value else {
                return []
            }
            return code.split(separator: " ").map(String.init)
        }
    }

    /// Whether a context of this type can have contexts of its own.
    fileprivate static func leadsOn(_ type: String) -> Bool {
        type == "PractitionerRole" || RecordContext(type: type) == .visit
    }

    /// A visit's enclosing contexts, or a PractitionerRole's Practitioner.
    fileprivate static func outer(_ type: String, _ entries: [SearchEntry]) -> [String] {
        guard type != "PractitionerRole" else {
            return entries.compactMap { entry in
                guard entry.parameter == "practitioner",
                    case .reference("Practitioner"?, let id) = entry.value
                else { return nil }
                return "Practitioner/\(id)"
            }
        }
        // A care plan outlasts the visit at which it was made.
        let outer = type == "CarePlan" ? ["CarePlan"] : ["Encounter", "EpisodeOfCare", numbered]
        return names(in: entries).filter { outer.contains(RecordContext.typeName($0)) }
    }
}

/// Resolves the names in a `ContextMark` to record ids, for consents that select by context.
///
/// A context that is unknown, deleted or nested too deeply becomes a placeholder that every denial
/// matches, so a gap never opens a record.
package struct ContextResolver: Sendable {
    let index: RecordIndex

    /// Most contexts resolved for one record: visits can nest, even cyclically.
    private static let contextsMax = 256

    /// What the newest version of a record belongs to and who wrote it, as
    /// `AccessQuestion.contexts`.
    package func ids(of data: AccessedData) throws -> [Identifier] {
        let entries = try index.ask { try $0.entries(data.record) }
        return try contexts(ContextMark.names(in: entries), of: data.record, data.type)
    }

    /// The contexts of one version.
    package func ids(of stored: StoredVersion) throws -> [Identifier] {
        var names: [String] = []
        if stored.sidecar.form == .fhirJSON {
            let served = try stored.parsed()
            names = ContextMark.names(in: served, stored.sidecar)
        }
        return try contexts(names, of: stored.row.record, stored.row.type)
    }

    private func contexts(
        _ names: [String], of record: Identifier, _ type: String
    ) throws -> [Identifier] {
        var found: Set<Identifier> = RecordContext(type: type) == .visit ? [record] : []
        // A deletion has lost its contexts, so it could have had any.
        if names.isEmpty, type != "Patient" { found.formUnion(RecordContext.allAbsent) }
        var names = names
        var known = Set(names)
        var place = 0
        while place < names.count {
            guard place < Self.contextsMax else {
                found.formUnion(RecordContext.allAbsent)
                break
            }
            let parts = names[place].split(separator: "/").map(String.init)
            place += 1
            guard parts.count == 2 else { continue }
            if parts[0] == ContextMark.numbered {
                let visits = try visits(numbered: parts[1])
                // An unknown visit could be any.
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

    /// `Type/id` of this member's visits and episodes with an identifier.
    private func visits(numbered number: String) throws -> [String] {
        guard let identifier = ContextMark.identifier(number) else { return [] }
        return try ["Encounter", "EpisodeOfCare"].flatMap { type -> [String] in
            let query = IndexQuery(
                type: type,
                clauses: [.token(parameter: "identifier", anyOf: [identifier]), CopyMark.absent],
                limit: Self.contextsMax)
            return try index.rows(query, in: .whole).map(\.row.reference)
        }
    }
}
