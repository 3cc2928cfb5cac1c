import CairnKit
import ClaimRules

/// Reads the body of `$submit`, and converts each Claim in it to one that this member can store.
///
/// Of a Bundle's entries, only the Patient becomes a record. Other entries that a Claim cites
/// become its contained resources, so that a claim adds nothing to the clinical record.
struct ClaimIntake {
    /// The most resources in one body. A single request waits for all of them.
    static let resourcesMax = 1_000

    private static let uuidPrefix = "urn:uuid:"

    private let reader: RecordReader
    private let base: ServerBase?
    /// The resources of the type that the operation takes.
    private(set) var wanted: [JSONView] = []
    /// The parameter `insurer`.
    private(set) var insurer: String?
    /// By `fullUrl` and by `Type/id`.
    private var entries: [String: JSONView] = [:]
    /// The targets of conditional references and of the Bundle's Patients, once looked up.
    private var resolved: [String: String?] = [:]

    init(_ reader: RecordReader, base: ServerBase? = nil) {
        self.reader = reader
        self.base = base
    }

    /// Takes a resource of a type, or a Bundle or Parameters with some.
    mutating func read(_ body: [UInt8], type: String) throws {
        add(try readable { try JSONDocument(input: body).root }, type: type)
        guard !wanted.isEmpty else {
            throw NodeError(
                .badRequest, "the body has no \(type)",
                hint: "send a \(type), or a Bundle or Parameters that contains one")
        }
        guard wanted.count <= Self.resourcesMax else {
            throw NodeError(
                .tooLarge, "the body has more than \(Self.resourcesMax) of type \(type)",
                hint: "split it")
        }
    }

    private mutating func add(_ resource: JSONView, type: String) {
        switch resource.resourceType {
        case type: wanted.append(resource)
        case "Parameters":
            for parameter in resource.items("parameter") {
                if parameter["name"]?.string == "insurer" {
                    insurer = parameter.choiceValue?.value.string
                }
                if let inner = parameter["resource"] { add(inner, type: type) }
            }
        case "Bundle":
            for entry in resource.items("entry") {
                guard let inner = entry["resource"] else { continue }
                if let url = entry["fullUrl"]?.string { entries[url] = inner }
                add(inner, type: type)
            }
        default: if let name = resource.typeAndID { entries[name] = resource }
        }
    }

    // MARK: Following references

    /// Resolves a reference that names no Bundle entry to a `Type/id` at this member.
    private mutating func local(_ text: String) async throws -> String? {
        switch ReferenceTarget(base?.resource(text) ?? text) {
        case .relative(let type, let id, _): return "\(type)/\(id)"
        case .conditional(let type, let query):
            if let known = resolved[text] { return known }
            let search = try reader.records.index.condition(
                type: type, QueryString.pairs(query), base: base)
            let found = try await reader.list(matching: search).filter { $0.data.share == nil }
            resolved[text] = .some(found.count == 1 ? found[0].row.reference : nil)
            return found.count == 1 ? found[0].row.reference : nil
        case .urn where text.hasPrefix(Self.uuidPrefix):
            return try await imported(String(text.dropFirst(Self.uuidPrefix.count)))
        default: return nil
        }
    }

    /// Finds the record imported from a Bundle entry, for a Claim that was extracted from that
    /// Bundle. The record keeps the entry's UUID as its id or as an identifier.
    private mutating func imported(_ uuid: String) async throws -> String? {
        guard ReferenceTarget.isID(uuid) else { return nil }
        for type in ["Patient", "Encounter", "MedicationRequest", "MedicationDispense"] {
            if let same = try reader.cited("\(type)/\(uuid)") { return same.row.reference }
            if let found = try await local("\(type)?identifier=\(uuid)") { return found }
        }
        return nil
    }

    /// What a reference points to: contained, in the Bundle, or stored and readable.
    mutating func follow(_ reference: JSONView?, in resource: JSONView) async throws -> JSONView? {
        guard let reference = ReferenceView(reference), let text = reference.literal else {
            return nil
        }
        if case .contained = reference.target { return resource.contained(reference) }
        if let entry = entries[text] { return entry }
        guard let found = try reader.cited(try await local(text)) else { return nil }
        return try await reader.opened(found.row).parsed()
    }

    /// The Coverage that a Claim or a CoverageEligibilityRequest asks about.
    mutating func coverage(of resource: JSONView) async throws -> JSONView? {
        try await follow(ClaimContent.focalInsurance(of: resource)?["coverage"], in: resource)
    }

    /// Ids and names that may be the insurer's, the most specific first.
    mutating func insurerNames(of resource: JSONView) async throws -> [String] {
        var names = try await names(resource["insurer"], in: resource)
        for payor in try await coverage(of: resource)?.items("payor") ?? [] {
            names += try await self.names(payor, in: resource)
        }
        let coverage = ClaimContent.focalInsurance(of: resource)?["coverage"]
        return names + [coverage?["display"]?.string].compactMap { $0 }
    }

    private mutating func names(_ reference: JSONView?, in resource: JSONView) async throws
        -> [String]
    {
        let target = try await follow(reference, in: resource)
        let ids = [reference, target].flatMap { $0?.identifiers ?? [] }.map {
            $0.value(in: InsurerView.system)
        }
        let names = ids + [target?["name"]?.string, reference?["display"]?.string]
        let last = ReferenceView(reference)?.literal?.split { "/|".contains($0) }.last
        return names.compactMap { $0 } + (last.map { [String($0)] } ?? [])
    }

    /// This member's Patient for a Claim or request; `nil` if it names none by reference.
    ///
    /// - Parameter request: registers a Patient of the Bundle who is not here yet.
    mutating func patient(of resource: JSONView, creating request: WriteRequest?) async throws
        -> String?
    {
        guard let text = resource.reference("patient")?.literal else {
            return try identified(by: resource["patient"]?.identifiers ?? [])
        }
        if text.hasPrefix("#") {
            let contained = try await follow(resource["patient"], in: resource)
            return try identified(by: contained?.identifiers ?? [])
        }
        guard let entry = entries[text] else { return try await local(text) }
        if let known = resolved[text] { return known }
        var found = try identified(by: entry.identifiers)
        // A matching id may come from another system, so name and birth date must match too.
        if found == nil, let same = try reader.cited(entry.typeAndID) {
            let stored = try await reader.opened(same.row).parsed()
            let isSame = ["name", "birthDate"].allSatisfy {
                stored[$0]?.compact == entry[$0]?.compact
            }
            if isSame { found = same.row.reference }
        }
        if found == nil, let request {
            let json = try await rewritten(entry, dropping: ["id"]).bytes
            let store = CaseStore(records: reader.records)
            let id = try store.key.token("patient", String(decoding: json, as: UTF8.self))
            found = try await register(entry, id: "\(try id.identifier())", request)
        }
        resolved[text] = .some(found)
        return found
    }

    private mutating func register(_ patient: JSONView, id: String, _ request: WriteRequest)
        async throws -> String
    {
        if try reader.records.index.current(type: "Patient", fhirID: id) == nil {
            var resource = try await rewritten(patient, dropping: ["id"])
            resource.add("id", id)
            _ = try await reader.records.update(
                type: "Patient", id: id, body: resource.bytes, request)
        }
        return "Patient/\(id)"
    }

    /// The one Patient in use here that has one of these identifiers.
    private func identified(by identifiers: [IdentifierView]) throws -> String? {
        for identifier in identifiers.prefix(Self.resourcesMax) {
            guard let system = identifier.system, let value = identifier.value else { continue }
            let clause = IndexClause.token(
                parameter: "identifier", anyOf: [.exact(system: system, code: value)])
            let query = IndexQuery(
                type: "Patient", clauses: [clause, ReplacedMark.absent], limit: 8)
            let found = try reader.records.index.rows(query, in: .whole).filter {
                try $0.data.share == nil && reader.cited($0.row.reference) != nil
            }
            if found.count == 1 { return found[0].row.reference }
        }
        return nil
    }

    // MARK: Rewriting

    /// The Claim as it is stored, without an id.
    mutating func prepared(_ claim: JSONView, patient: String?, insurer: InsurerView) async throws
        -> JSONObject
    {
        var targets: [String: String] = [:]
        if let text = claim.reference("patient")?.literal { targets[text] = patient }
        let subject = try reader.cited(patient)?.data.subject
        var attached: [(id: String, resource: JSONView)] = []
        for text in claim.references where targets[text] == nil {
            guard let entry = entries[text],
                !["Claim", "Patient"].contains(entry.resourceType)
            else { continue }
            guard !isAnotherPatients(entry, claim, patient) else { throw Self.misfiled(text) }
            if let same = try reader.cited(entry.typeAndID), subject != nil,
                same.data.subject == subject
            {
                targets[text] = same.row.reference
            } else {
                let id = "cited-\(Digest.sha256(Array(text.utf8)))".prefix(24)
                attached.append((String(id), entry))
                targets[text] = "#\(id)"
            }
        }
        var contained = [JSONObject]()
        for resource in claim.items("contained")
        where targets["#" + (resource["id"]?.string ?? "")] == nil {
            contained.append(try await rewritten(resource, targets))
        }
        for (id, resource) in attached {
            var object = try await rewritten(
                resource, targets, dropping: ["id", "meta", "text", "contained"])
            object.add("id", id)
            // Keep the sensitivity labels.
            object.add("meta", JSONObject(["security": resource["meta"]?["security"]]))
            contained.append(object)
        }
        let isLogical = patient != nil && claim["patient"]?["reference"] == nil
        var object = try await rewritten(
            claim, targets,
            dropping: ["id", "insurer", "contained", "extension"] + (isLogical ? ["patient"] : []))
        if isLogical { object.add("patient", JSONObject(["reference": patient])) }
        object.add("insurer", insurer.reference)
        object.add("contained", contained)
        object.add("extension", try await extensions(of: claim, targets))
        return object
    }

    /// The claim's own extensions, plus one for its prescription's drug if that is available.
    private mutating func extensions(of claim: JSONView, _ targets: [String: String]) async throws
        -> [JSONObject]
    {
        var all = [JSONObject]()
        for item in claim.items("extension")
        where item["url"]?.string != ClaimContent.drugExtension {
            all.append(try await rewritten(item, targets))
        }
        guard let order = try await follow(claim["prescription"], in: claim) else { return all }
        let medication = try await follow(order["medicationReference"], in: order)
        guard let drug = order["medicationCodeableConcept"] ?? medication?["code"] else {
            return all
        }
        return all + [
            JSONObject(["url": ClaimContent.drugExtension, "valueCodeableConcept": drug])
        ]
    }

    /// Whether an entry of the Bundle is about another Patient than the claim's.
    private func isAnotherPatients(_ entry: JSONView, _ claim: JSONView, _ patient: String?) -> Bool
    {
        let about = entry["subject"] ?? entry["patient"] ?? entry["beneficiary"]
        guard let own = claim.reference("patient")?.literal,
            let other = about?["reference"]?.string, other != own, other != patient
        else { return false }
        guard let named = entries[other] else {
            return ReferenceTarget(other).typeName == "Patient"
        }
        return named.resourceType == "Patient" && named.typeAndID ?? other != own
            && named.compact != entries[own]?.compact
    }

    static func misfiled(_ reference: String) -> NodeError {
        NodeError(
            .unprocessable, "the claim cites \(reference), which is another patient's",
            hint: "cite only records of the claim's patient")
    }

    /// Rewrites a resource's references to point to `targets` or to stored records. A reference
    /// that would not resolve becomes a logical reference.
    private mutating func rewritten(
        _ resource: JSONView, _ targets: [String: String] = [:], dropping: [String] = []
    ) async throws -> JSONObject {
        var targets = targets
        let keepsContained =
            !dropping.contains("contained") || resource.resourceType == "Claim"
        for text in resource.references where targets[text] == nil && entries[text] == nil {
            switch ReferenceTarget(text) {
            case .conditional, .urn: targets[text] = try await local(text)
            case .contained: if keepsContained { targets[text] = text }
            default: targets[text] = base?.resource(text) ?? text
            }
        }
        return resource.changing {
            dropping.contains($0) ? nil : Rewritten(value: $1, targets: targets)
        }
    }
}

extension InsurerView {
    static let system = "urn:cairn:member"

    /// A logical reference.
    var reference: JSONObject {
        JSONObject(["identifier": JSONObject.identifier(Self.system, "\(id)"), "display": name])
    }
}
