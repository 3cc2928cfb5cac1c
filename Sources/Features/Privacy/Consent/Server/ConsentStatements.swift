import CairnKit

/// A FHIR Consent's descriptive elements: its date, performers, organisations, signed source and
/// policies. They are stored as received, beside the ledger's data, and affect no access decision.
extension ConsentDocument {
    /// The policy URI for the rules of docs/guides/consent.md.
    private static let rules = "urn:cairn:consents"
    private static let transaction = "urn:cairn:transaction"
    private static let lists = ["performer", "organization", "policy"]

    /// A few references and a date take less than 1 KiB.
    private static let statedBytesMax = 4_096

    /// These elements as a JSON object, without those that this node adds itself; empty for none.
    static func stated(by consent: JSONView) throws -> String {
        var stated = JSONObject()
        if let time = consent["dateTime"] {
            guard let text = time.string, FHIRTime.range(text) != nil else {
                throw problem("dateTime", "expected a date")
            }
            stated.add("dateTime", text)
        }
        if let source = consent["sourceReference"], !isOwn(source) {
            stated.add("sourceReference", source)
        }
        for name in lists { stated.add(name, try elements(consent, name).filter { !isOwn($0) }) }
        guard !stated.members.isEmpty else { return "" }
        var draft = ConsentDraft()
        draft.stated = String(decoding: stated.bytes, as: UTF8.self)
        // Validate the elements now, because they are served unchanged.
        guard stated.bytes.count <= statedBytesMax,
            ResourceValidator().validate(
                bytes: json(draft, subject: "Patient/1"), expectedType: "Consent"
            ).isEmpty
        else {
            throw problem(
                (["sourceReference"] + lists).joined(separator: ", "),
                "these elements must be valid FHIR and total at most \(statedBytesMax) bytes")
        }
        return draft.stated
    }

    private static func isOwn(_ element: JSONView) -> Bool {
        let system = ReferenceView(element)?.identifier?.system
        return element["uri"]?.string == rules || system == transaction
            || system == Actor.member.rawValue
    }

    /// The stated elements, except where the signed transaction says otherwise.
    static func statements(
        _ stated: String, _ subject: String, _ stamped: (id: Digest, basis: WireBasisState)?
    ) -> JSONObject {
        // It is empty if nothing was stated.
        let stated = try? JSONDocument(parsing: stated).root
        func others(_ name: String) -> [JSONValue] { stated?.items(name).map(\.jsonValue) ?? [] }
        let time = stated?["dateTime"]?.string
        let source = stated?["sourceReference"]
        let head = JSONObject([
            "policy": [JSONObject(["uri": rules]).jsonValue] + others("policy"),
            "sourceReference": source,
        ])
        var performers = others("performer")
        guard let (id, basis) = stamped else {
            return head.adding([
                "dateTime": time, "performer": performers, "organization": others("organization"),
            ])
        }
        // A consent cannot be dated after it was signed.
        let sinceMs = Int64(clamping: basis.sinceMs)
        let isEarlier = time.flatMap { FHIRTime.range($0) }.map { $0.lowMs <= sinceMs } ?? false
        if basis.opened.capacity == Capacity.guardian.rawValue {
            let guardian = Hex.encode(basis.opener)
            performers = [reference("RelatedPerson", Actor.person.rawValue, guardian).jsonValue]
        } else if basis.opened.capacity != Capacity.witnessed.rawValue || performers.isEmpty {
            performers = [JSONObject.reference(subject).jsonValue]
        }
        let member = reference("Organization", Actor.member.rawValue, Hex.encode(basis.custodian))
        return head.adding([
            "dateTime": isEarlier ? time : Instant.format(sinceMs), "performer": performers,
            "organization": [member.jsonValue] + others("organization"),
            "sourceReference": source == nil ? reference("Contract", transaction, "\(id)") : nil,
        ])
    }
}
