import FHIR
import LedgerCore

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

    var json: [UInt8] {
        var writer = JSONWriter(capacityBytes: 2_048)
        writer.beginObject()
        writer.member("resourceType", "AuditEvent")
        writer.member("id", "read-\(receipt.number)")
        writer.key("type")
        coding("audit-event-type", "rest", to: &writer)
        writer.key("subtype")
        writer.beginArray()
        coding(
            system: "http://hl7.org/fhir/restful-interaction",
            isErasure ? "delete" : isSearch ? "search" : "read", to: &writer)
        writer.endArray()
        writer.member("action", isErasure ? "D" : isSearch ? "E" : "R")
        if there != nil || queries != nil {
            writer.key("period")
            writer.beginObject()
            for (end, ms) in [("start", queries?.firstMs), ("end", nil)] {
                writer.member(end, Instant.format(Int64(clamping: ms ?? receipt.readMs)))
            }
            writer.endObject()
        }
        writer.member("recorded", Instant.format(Int64(clamping: receipt.atMs)))
        writer.member("outcome", isRefused ? "4" : "0")
        if !receipt.purpose.isEmpty {
            writer.key("purposeOfEvent")
            writer.beginArray()
            concept(
                AuditEvent.terminology + "v3-ActReason", receipt.purpose.uppercased(), to: &writer)
            writer.endArray()
        }
        writer.key("agent")
        writer.beginArray()
        reader(&writer)
        // IHE has the one that sends first as the source: who searches or deletes, and who gives a
        // record.
        let isAsking = isSearch || isErasure
        client(isAsking ? "110153" : "110152", &writer)
        machine(
            isAsking ? "110152" : "110153", "urn:cairn:node", observer,
            at: there == nil ? address : "", to: &writer)
        writer.endArray()
        writer.key("source")
        writer.beginObject()
        writer.key("observer")
        identified("urn:cairn:node", observer, to: &writer)
        writer.endObject()
        writer.key("entity")
        writer.beginArray()
        entity("Patient/\(patient)", type: "1", role: "1", details: details, to: &writer)
        for reference in references where reference != "Patient/\(patient)" {
            entity(reference, type: "2", role: "4", details: [], to: &writer)
        }
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }

    /// What FHIR has no place for.
    private var details: [(String, String)] {
        [
            ("kind", receipt.kind), ("rule", receipt.rule), ("basis", Hex.encode(receipt.basis)),
            ("records", "\(receipt.records.count)"), ("member", member ?? ""),
            ("tier", isRequest ? "\(receipt.tier)" : ""),
            ("queries", queries.map { "\($0.count)" } ?? ""),
        ].filter { !$0.1.isEmpty }
    }

    private func reader(_ writer: inout JSONWriter) {
        writer.beginObject()
        writer.key("type")
        concept(AuditEvent.terminology + "v3-ParticipationType", "IRCP", to: &writer)
        if let unit {
            writer.key("role")
            writer.beginArray()
            concept("urn:cairn:unit", unit, to: &writer)
            writer.endArray()
        } else if !receipt.roles.isEmpty {
            writer.key("role")
            writer.beginArray()
            for role in receipt.roles { concept("urn:cairn:role", role, to: &writer) }
            writer.endArray()
        }
        if showsPerson, !receipt.person.isEmpty {
            writer.key("who")
            identified(
                "urn:cairn:person", Hex.encode(receipt.person), display: personName, to: &writer)
        }
        writer.key("requestor")
        writer.boolean(true)
        writer.endObject()
    }

    /// The application, or else the place of work, which could tell who it was.
    private func client(_ type: String, _ writer: inout JSONWriter) {
        let place = showsPerson ? receipt.workstation : ""
        if !receipt.client.isEmpty {
            machine(type, "urn:cairn:client", receipt.client, at: place, to: &writer)
        } else if !place.isEmpty {
            machine(type, "urn:cairn:workstation", place, at: place, to: &writer)
        }
    }

    private func machine(
        _ type: String, _ system: String, _ name: String, at address: String,
        to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.key("type")
        concept("http://dicom.nema.org/resources/ontology/DCM", type, to: &writer)
        writer.key("who")
        identified(system, name, to: &writer)
        writer.key("requestor")
        writer.boolean(false)
        if !address.isEmpty {
            writer.key("network")
            writer.beginObject()
            writer.member("address", address)
            writer.endObject()
        }
        writer.endObject()
    }

    private func entity(
        _ reference: String, type: String, role: String, details: [(String, String)],
        to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.key("what")
        writer.beginObject()
        writer.member("reference", reference)
        writer.endObject()
        writer.key("type")
        coding("audit-entity-type", type, to: &writer)
        writer.key("role")
        coding("object-role", role, to: &writer)
        if !details.isEmpty {
            writer.key("detail")
            writer.beginArray()
            for (name, value) in details {
                writer.beginObject()
                writer.member("type", name)
                writer.member("valueString", value)
                writer.endObject()
            }
            writer.endArray()
        }
        writer.endObject()
    }

    // MARK: Data types

    private func identified(
        _ system: String, _ value: String, display: String? = nil, to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.key("identifier")
        writer.beginObject()
        writer.member("system", system)
        writer.member("value", value)
        writer.endObject()
        if let display { writer.member("display", display) }
        writer.endObject()
    }

    private func concept(_ system: String, _ code: String, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.key("coding")
        writer.beginArray()
        coding(system: system, code, to: &writer)
        writer.endArray()
        writer.endObject()
    }

    private func coding(_ list: String, _ code: String, to writer: inout JSONWriter) {
        coding(system: AuditEvent.terminology + list, code, to: &writer)
    }

    private func coding(system: String, _ code: String, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.member("system", system)
        writer.member("code", code)
        writer.endObject()
    }
}
