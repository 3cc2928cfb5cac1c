import CairnKit

/// A receipt as FHIR R4 has it, by IHE's Basic Audit Log Patterns.
struct AuditEvent {
    let receipt: WireAccessReceipt
    /// The patient's FHIR id.
    let patient: String
    let node: Identifier
    /// The node's, as it is asked now.
    let address: String
    /// Another one, where it was read or that got records.
    let member: String?
    let showsPerson: Bool
    /// The reader's name, if it is known and may be shown.
    let personName: String?
    /// Told in the place of roles.
    let unit: String?
    /// What was read, as `Type/id`.
    let references: [String]

    private static let terminology = "http://terminology.hl7.org/CodeSystem/"

    /// What another member's node told of it.
    private var there: WireToldRead? { receipt.there }
    private var queries: StudyQueries? { StudyQueries(receipt) }
    private var observer: String { there == nil ? "\(node)" : Hex.encode(receipt.told.node) }
    /// Only who made a request here has roles, and a tier.
    private var isRequest: Bool { there == nil && queries == nil && !receipt.roles.isEmpty }
    private var isSearch: Bool { receipt.kind == "listing" }
    private var isRefused: Bool { receipt.kind == "refusal" }
    private var isErasure: Bool { receipt.kind == "erasure" }

    var resource: JSONObject {
        let interaction = isErasure ? "delete" : isSearch ? "search" : "read"
        let period = JSONObject([
            "start": Self.instant(queries?.firstMs ?? receipt.readMs),
            "end": Self.instant(receipt.readMs),
        ])
        let purposes = [receipt.purpose.uppercased()].filter { !$0.isEmpty }
            .map { JSONObject.concept(Self.terminology + "v3-ActReason", $0) }
        // IHE has the one that sends first as the source: who searches or deletes, and who gives a
        // record.
        let isAsking = isSearch || isErasure
        let server = machine(
            isAsking ? "110152" : "110153", "urn:cairn:node", observer,
            at: there == nil ? address : "")
        let agents = [reader, client(isAsking ? "110153" : "110152"), server].compactMap(\.self)
        let subject = "Patient/\(patient)"
        let entities =
            [entity(subject, type: "1", role: "1").adding(["detail": details])]
            + references.filter { $0 != subject }.map { entity($0, type: "2", role: "4") }
        return JSONObject([
            "resourceType": "AuditEvent", "id": "read-\(receipt.number)",
            "type": JSONObject.coding(Self.terminology + "audit-event-type", "rest"),
            "subtype": [JSONObject.coding("http://hl7.org/fhir/restful-interaction", interaction)],
            "action": isErasure ? "D" : isSearch ? "E" : "R",
            "period": there != nil || queries != nil ? period : nil,
            "recorded": Self.instant(receipt.atMs), "outcome": isRefused ? "4" : "0",
            "purposeOfEvent": purposes, "agent": agents,
            "source": JSONObject(["observer": identified("urn:cairn:node", observer)]),
            "entity": entities,
        ])
    }

    /// What FHIR has no place for.
    private var details: [JSONObject] {
        let all: [(String, String)] = [
            ("kind", receipt.kind), ("rule", receipt.rule), ("basis", Hex.encode(receipt.basis)),
            ("reason", OpeningReason(receipt)?.rawValue ?? ""),
            ("records", "\(receipt.records.count)"), ("member", member ?? ""),
            ("tier", isRequest ? "\(receipt.tier)" : ""),
            ("queries", queries.map { "\($0.count)" } ?? ""),
        ]
        return all.filter { !$0.1.isEmpty }.map { JSONObject(["type": $0, "valueString": $1]) }
    }

    private var reader: JSONObject {
        let roles =
            unit.map { [JSONObject.concept("urn:cairn:unit", $0)] }
            ?? receipt.roles.map { JSONObject.concept("urn:cairn:role", $0) }
        let who = identified("urn:cairn:person", Hex.encode(receipt.person), display: personName)
        return JSONObject([
            "type": JSONObject.concept(Self.terminology + "v3-ParticipationType", "IRCP"),
            "role": roles, "who": showsPerson && !receipt.person.isEmpty ? who : nil,
            "requestor": true,
        ])
    }

    /// The application, or else the place of work, which could tell who it was.
    private func client(_ type: String) -> JSONObject? {
        let (name, address) = AccessRequest.parts(
            ofWorkstation: showsPerson ? receipt.workstation : "")
        if !receipt.client.isEmpty {
            return machine(type, "urn:cairn:client", receipt.client, at: address)
        }
        return name.isEmpty ? nil : machine(type, "urn:cairn:workstation", name, at: address)
    }

    private func machine(_ type: String, _ system: String, _ name: String, at address: String)
        -> JSONObject
    {
        JSONObject([
            "type": JSONObject.concept("http://dicom.nema.org/resources/ontology/DCM", type),
            "who": identified(system, name), "requestor": false,
            "network": JSONObject(["address": address]),
        ])
    }

    private func entity(_ reference: String, type: String, role: String) -> JSONObject {
        JSONObject([
            "what": JSONObject.reference(reference),
            "type": JSONObject.coding(Self.terminology + "audit-entity-type", type),
            "role": JSONObject.coding(Self.terminology + "object-role", role),
        ])
    }

    private func identified(_ system: String, _ value: String, display: String? = nil) -> JSONObject
    {
        JSONObject(["identifier": JSONObject.identifier(system, value), "display": display])
    }

    private static func instant(_ ms: UInt64) -> String { Instant.format(Int64(clamping: ms)) }
}
