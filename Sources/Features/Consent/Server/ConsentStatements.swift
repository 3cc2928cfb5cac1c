import Contracts
import FHIR
import LedgerCore

/// What a FHIR Consent says of itself: when it was said, by whom and to whom, where that is signed,
/// and which rules hold. It is kept as it came, beside what the ledger says, and decides nothing.
extension ConsentDocument {
    /// The rules of docs/guides/consent.md.
    private static let rules = "urn:cairn:consents"
    private static let transaction = "urn:cairn:transaction"
    private static let lists = ["performer", "organization", "policy"]

    /// Some references and a date have less than one.
    private static let statedBytesMax = 4_096

    /// A JSON object of these elements, without what this node says itself; empty for none.
    static func stated(by consent: JSONView) throws -> String {
        var writer = JSONWriter()
        writer.beginObject()
        if let time = consent["dateTime"] {
            guard let text = time.string, FHIRTime.range(text) != nil else {
                throw problem("dateTime", "expected a date")
            }
            writer.member("dateTime", text)
        }
        if let source = consent["sourceReference"], !isOwn(source) {
            writer.key("sourceReference")
            writer.raw(source.rawBytes)
        }
        for name in lists {
            let others = try elements(consent, name).filter { !isOwn($0) }
            write(name, others, to: &writer)
        }
        writer.endObject()
        guard writer.bytes.count > 2 else { return "" }
        var draft = ConsentDraft()
        draft.stated = String(decoding: writer.bytes, as: UTF8.self)
        // It is given back as it stands.
        guard writer.bytes.count <= statedBytesMax,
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
        let system = element["identifier"]?["system"]?.string
        return element["uri"]?.string == rules || system == transaction
            || system == Actor.member.rawValue
    }

    /// Writes in which capacity it was stamped, and by which law somebody is a guardian.
    static func write(capacity: String, legal: String, to writer: inout JSONWriter) {
        writer.key("extension")
        writer.beginArray()
        let said = [("urn:cairn:capacity", capacity), ("urn:cairn:legal", legal.uppercased())]
        for (url, code) in said where !code.isEmpty {
            writer.beginObject()
            writer.member("url", url)
            writer.member("valueCode", code)
            writer.endObject()
        }
        writer.endArray()
    }

    /// Writes it, as far as the stamp does not say otherwise.
    static func state(
        _ stated: String, _ subject: String, _ stamped: (id: Digest, basis: WireBasisState)?,
        to writer: inout JSONWriter
    ) {
        let stated = try? JSONDocument(parsing: stated).root
        func others(_ name: String) -> [JSONView] { stated?[name]?.elements.map { $0 } ?? [] }
        write("policy", others("policy"), to: &writer) { writer in
            writer.beginObject()
            writer.member("uri", rules)
            writer.endObject()
        }
        let time = stated?["dateTime"]?.string
        let source = stated?["sourceReference"]
        if let source {
            writer.key("sourceReference")
            writer.raw(source.rawBytes)
        }
        guard let (id, basis) = stamped else {
            if let time { writer.member("dateTime", time) }
            for name in ["performer", "organization"] { write(name, others(name), to: &writer) }
            return
        }
        // Nobody says something after they have stamped it.
        let sinceMs = Int64(clamping: basis.sinceMs)
        let isEarlier = time.flatMap { FHIRTime.range($0) }.map { $0.lowMs <= sinceMs } ?? false
        writer.member("dateTime", isEarlier ? time ?? "" : Instant.format(sinceMs))
        let isWitnessed = basis.opened.capacity == Capacity.witnessed.rawValue
        if isWitnessed, !others("performer").isEmpty {
            write("performer", others("performer"), to: &writer)
        } else {
            write("performer", [], to: &writer) { writer in
                guard basis.opened.capacity == Capacity.guardian.rawValue else {
                    return reference(subject, to: &writer)
                }
                let guardian = Hex.encode(basis.opener)
                reference("RelatedPerson", Actor.person.rawValue, guardian, to: &writer)
            }
        }
        write("organization", others("organization"), to: &writer) { writer in
            let member = Hex.encode(basis.custodian)
            reference("Organization", Actor.member.rawValue, member, to: &writer)
        }
        guard source == nil else { return }
        writer.key("sourceReference")
        reference("Contract", transaction, "\(id)", to: &writer)
    }

    /// - Parameter own: what comes before the others.
    private static func write(
        _ name: String, _ others: [JSONView], to writer: inout JSONWriter,
        after own: ((inout JSONWriter) -> Void)? = nil
    ) {
        guard own != nil || !others.isEmpty else { return }
        writer.key(name)
        writer.beginArray()
        own?(&writer)
        for other in others { writer.raw(other.rawBytes) }
        writer.endArray()
    }
}
