package import FHIR
import LedgerCore

/// How a document relates to the patient's other documents. Names are kept as digests, since a
/// sender may make them of the patient's number.
package struct DocumentLineage: Sendable {
    /// A FHIR dateTime.
    package internal(set) var date: String?
    /// The resource types for which the document has its sender's complete list.
    package internal(set) var lists: [String] = []
    /// `Type/id` of the entries of its problem section.
    package internal(set) var problems: [String] = []
    var senderIDs: [String] = []
    var senderName: String?
    /// Its own identifiers, and those of the documents that it replaces.
    var ids: [String] = []
    var parents: [String] = []
    var set: String?
    package internal(set) var version: Int?

    /// The sections that are lists, by LOINC code.
    static let listTypes = [
        "48765-2": "AllergyIntolerance", "11450-4": "Condition", "48768-6": "Coverage",
    ]
    private static let url = "urn:cairn:extension:document-lineage"

    /// The lineage of a document that is related to no other.
    package init() {}

    /// From a resource that has `asExtension`.
    package init?(in resource: JSONView) {
        let text = resource.items("extension").first { $0["url"]?.string == Self.url }?[
            "valueString"]
        guard let text = text?.string, let json = try? JSONDocument(parsing: Array(text.utf8)).root
        else { return nil }
        func texts(_ name: String) -> [String] { json.items(name).compactMap(\.string) }
        date = json["date"]?.string
        lists = texts("lists")
        problems = texts("problems")
        senderIDs = texts("senderIds")
        senderName = json["senderName"]?.string
        ids = texts("ids")
        parents = texts("parents")
        set = json["set"]?.string
        version = json["version"]?.integer
    }

    /// This lineage as that of an addendum, which only adds to its parent: none of its lists is
    /// complete, and it replaces nothing even if it is numbered as the next version.
    package var asAddendum: DocumentLineage {
        var lineage = self
        lineage.lists = []
        lineage.set = nil
        return lineage
    }

    /// The stored form.
    package var asExtension: JSONValue {
        let json = JSONObject([
            "date": date, "lists": lists, "problems": problems, "senderIds": senderIDs,
            "senderName": senderName, "ids": ids, "parents": parents, "set": set,
            "version": version,
        ])
        return .element([
            "url": Self.url, "valueString": String(decoding: json.bytes, as: UTF8.self),
        ])
    }

    /// Whether it can end entries of other documents without having any itself.
    package var endsOthers: Bool { !parents.isEmpty || !lists.isEmpty || version ?? 1 > 1 }

    /// `nil` if the two do not name their senders in ways that can be compared.
    package func hasSender(of other: DocumentLineage) -> Bool? {
        if !senderIDs.isEmpty, !other.senderIDs.isEmpty {
            return !Set(senderIDs).isDisjoint(with: other.senderIDs)
        }
        return senderName == nil || other.senderName == nil ? nil : senderName == other.senderName
    }

    /// Whether it says that it replaces another document.
    ///
    /// - Parameter isNewer: decides between two documents with one identifier.
    package func replaces(_ other: DocumentLineage, isNewer: Bool) -> Bool {
        if set != nil, set == other.set, let version, let others = other.version, version != others
        {
            return version > others
        }
        let named = Set(parents).intersection(other.ids)
        return !named.isEmpty
            && (isNewer || Set(other.parents).isDisjoint(with: ids) && !named.isSubset(of: ids))
    }

    /// Names the sender, unless it has been named.
    mutating func identifySender(_ identifiers: [JSONValue], name: String?) {
        guard senderIDs.isEmpty, senderName == nil else { return }
        senderName = name.map { Self.digest($0.lowercased()) }
        senderIDs = identifiers.filter { !CDAReader.isPlaceholder($0) }.compactMap { identifier in
            // An OID alone may name only the issuer, such as that of all NPIs.
            let isRoot = identifier["value"]?.string?.hasPrefix("urn:oid:") == true
            return Self.name(identifier).map { $0 + (isRoot ? senderName ?? "" : "") }
        }
    }

    /// The digest that stands for an Identifier in a lineage.
    static func name(_ identifier: JSONValue?) -> String? {
        identifier?["value"]?.string.map { value in
            digest(
                value.hasPrefix("urn:") ? value : "\(identifier?["system"]?.string ?? "")|\(value)")
        }
    }

    static func digest(_ text: String) -> String {
        String("\(Digest.sha256(Array(text.utf8)))".prefix(32))
    }
}

extension ClinicalDocument {
    /// The codes of the IPS and of SNOMED CT for "no information".
    private static let noInformation: Set = [
        "no-allergy-info", "no-problem-info", "1287211007", "261665006",
    ]

    /// An addendum only adds to its parent, so none of its lists is whole.
    mutating func markAsAddendum() {
        for type in DocumentLineage.listTypes.values { wholeLists[type] = false }
    }

    /// Notes a section that is a list.
    ///
    /// - Parameters:
    ///   - places: of its resources.
    ///   - isWhole: whether it claims to be complete, and all of it was mapped.
    mutating func list(_ type: String, _ places: [Int], isWhole: Bool) {
        let own = places.filter { resources[$0].type == type }
        if type == "Condition" { problemPlaces += own }
        let isInformative = own.allSatisfy { place in
            guard let code = resources[place]["code"] else { return type == "Coverage" }
            let words = code.label?.lowercased().split { !$0.isLetter } ?? []
            let vague: Set<Substring> = [
                "information", "data", "unknown", "file", "unable", "available",
            ]
            return code.codes.isEmpty
                ? vague.isDisjoint(with: words) : Self.noInformation.isDisjoint(with: code.codes)
        }
        wholeLists[type] = wholeLists[type] != false && isWhole && isInformative
    }
}
