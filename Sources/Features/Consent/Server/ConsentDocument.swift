import Contracts
import FHIR
package import LedgerCore
import RecordStore

/// A consent as a FHIR R4 Consent, as IHE's Privacy Consent on FHIR (PCF) writes it. Whatever would
/// narrow it and is not understood is refused: it would permit more than its author meant.
package enum ConsentDocument {
    /// What people and members are named by in an actor's reference.
    package enum Actor: String, CaseIterable, Sendable {
        case member = "urn:cairn:member"
        case person = "urn:cairn:person"
        case role = "urn:cairn:role"
        case attribute = "urn:cairn:attribute"
        case team = "urn:cairn:team"
    }

    /// Whom a record of this member means, as an identifier would.
    package typealias Named = (kind: Actor, value: String)

    static let operations: [(code: String, operation: AccessOperation)] = [
        ("access", .read), ("correct", .write), ("disclose", .export),
    ]

    /// What FHIR calls it where a record is named by itself.
    static let instance = "instance"

    static let codes = "http://terminology.hl7.org/CodeSystem/"

    /// Writes it.
    ///
    /// - Parameters:
    ///   - subject: `Patient/id`.
    ///   - stamped: the transaction that opened it, and what the ledger has of it; `nil`: nobody
    ///     stamped it yet.
    package static func json(
        _ draft: ConsentDraft, subject: String, stamped: (id: Digest, basis: WireBasisState)? = nil
    ) -> [UInt8] {
        var writer = JSONWriter(capacityBytes: 1_024)
        writer.beginObject()
        writer.member("resourceType", "Consent")
        if let stamped {
            writer.member("id", "\(stamped.id)")
            writer.key("meta")
            writer.beginObject()
            writer.member("lastUpdated", Instant.format(Int64(clamping: stamped.basis.sinceMs)))
            writer.endObject()
            write(capacity: stamped.basis.opened.capacity, legal: draft.legal, to: &writer)
        }
        if !draft.untouched.isEmpty {
            writer.key("modifierExtension")
            writer.beginArray()
            for code in draft.untouched {
                writer.beginObject()
                writer.member("url", "urn:cairn:untouched")
                writer.member("valueCode", code)
                writer.endObject()
            }
            writer.endArray()
        }
        writer.member("status", stamped == nil ? "proposed" : "active")
        writer.key("scope")
        concept(codes + "consentscope", "patient-privacy", to: &writer)
        writer.key("category")
        writer.beginArray()
        concept("http://loinc.org", "59284-0", to: &writer)
        writer.endArray()
        writer.key("patient")
        reference(subject, to: &writer)
        state(draft.stated, subject, stamped, to: &writer)
        writer.key("provision")
        write(draft, to: &writer)
        writer.endObject()
        return writer.bytes
    }

    private static func write(_ draft: ConsentDraft, to writer: inout JSONWriter) {
        var outer = draft.provision
        // PCF has no action: without one, something is permitted to be read.
        if !draft.forbids {
            outer.operations =
                switch outer.operations {
                case [AccessOperation.read.rawValue]: []
                case []: Choice<AccessOperation>.all.codes
                default: outer.operations
                }
        }
        writer.beginObject()
        writer.member("type", draft.forbids ? "deny" : "permit")
        period(
            "period", Int64(clamping: draft.fromMs), Int64(clamping: draft.untilMs), to: &writer)
        write(outer, draft.grantee, forbids: draft.forbids, to: &writer)
        data(draft.records, draft.contexts, to: &writer)
        if draft.hasExceptions {
            let type = draft.forbids ? "permit" : "deny"
            writer.key("provision")
            writer.beginArray()
            for exception in draft.exceptions {
                writer.beginObject()
                writer.member("type", type)
                write(exception, nil, forbids: !draft.forbids, to: &writer)
                writer.endObject()
            }
            if !draft.exceptedRecords.isEmpty || !draft.exceptedContexts.isEmpty {
                writer.beginObject()
                writer.member("type", type)
                data(draft.exceptedRecords, draft.exceptedContexts, to: &writer)
                writer.endObject()
            }
            writer.endArray()
        }
        writer.endObject()
    }

    private static func data(
        _ records: [String], _ contexts: [String], to writer: inout JSONWriter
    ) {
        let all: [(meaning: String, record: String)] =
            records.map { (meaning: instance, record: $0) }
            + contexts.map { record in
                // What is neither is refused when it is read. Left out, it would narrow nothing.
                (meaning: (RecordContext(reference: record) ?? .visit).rawValue, record: record)
            }
        guard !all.isEmpty else { return }
        writer.key("data")
        writer.beginArray()
        for (meaning, record) in all {
            writer.beginObject()
            writer.member("meaning", meaning)
            writer.key("reference")
            reference(record, to: &writer)
            writer.endObject()
        }
        writer.endArray()
    }

    private static func write(
        _ provision: WireTermsProvision, _ member: Identifier?, forbids: Bool,
        to writer: inout JSONWriter
    ) {
        var actors: [(Actor, String)] = member.map { [(.member, "\($0)")] } ?? []
        switch provision.whom {
        case .person(let id): actors.append((.person, Hex.encode(id)))
        case .role(let role): actors.append((.role, role))
        case .attribute(let attribute): actors.append((.attribute, attribute))
        case .team(let id): actors.append((.team, Hex.encode(id)))
        case .everyone: actors = []
        case nil: break
        }
        if !actors.isEmpty {
            writer.key("actor")
            writer.beginArray()
            for (kind, value) in actors {
                writer.beginObject()
                writer.key("role")
                concept(codes + "v3-ParticipationType", "IRCP", to: &writer)
                writer.key("reference")
                reference(nil, kind.rawValue, value, to: &writer)
                writer.endObject()
            }
            writer.endArray()
        }
        list("action", provision.operations, to: &writer) { code, writer in
            let action = operations.first { $0.operation.rawValue == code }?.code ?? code
            concept(codes + "consentaction", action, to: &writer)
        }
        let named = labels(of: provision.sensitivity, forbids: forbids)
        list("securityLabel", named, to: &writer) { code, writer in
            let system = ["N", "R"].contains(code) ? "v3-Confidentiality" : "v3-ActCode"
            coding(codes + system, code, to: &writer)
        }
        list("purpose", provision.purposes, to: &writer) { code, writer in
            coding(codes + "v3-ActReason", code.uppercased(), to: &writer)
        }
        period("dataPeriod", provision.dataFromMs, provision.dataUntilMs, to: &writer)
    }

    /// Whatever permits something permits ordinary data. Who has restricted data of no known class
    /// has them all.
    private static func labels(of classes: [String], forbids: Bool) -> [String] {
        let sensitive =
            classes.contains(Sensitivity.restricted.rawValue)
            ? ["R"]
            : classes.map(SensitivityMark.code(of:))
        return (forbids ? [] : ["N"]) + sensitive
    }

    static func reference(_ record: String, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.member("reference", record)
        writer.endObject()
    }

    static func reference(
        _ type: String?, _ system: String, _ value: String, to writer: inout JSONWriter
    ) {
        writer.beginObject()
        if let type { writer.member("type", type) }
        writer.key("identifier")
        writer.beginObject()
        writer.member("system", system)
        writer.member("value", value)
        writer.endObject()
        writer.endObject()
    }

    private static func list(
        _ name: String, _ codes: [String], to writer: inout JSONWriter,
        _ write: (String, inout JSONWriter) -> Void
    ) {
        guard !codes.isEmpty else { return }
        writer.key(name)
        writer.beginArray()
        for code in codes { write(code, &writer) }
        writer.endArray()
    }

    private static func coding(_ system: String, _ code: String, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.member("system", system)
        writer.member("code", code)
        writer.endObject()
    }

    private static func concept(_ system: String, _ code: String, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.key("coding")
        writer.beginArray()
        coding(system, code, to: &writer)
        writer.endArray()
        writer.endObject()
    }

    /// 0: open.
    private static func period(
        _ name: String, _ fromMs: Int64, _ untilMs: Int64, to writer: inout JSONWriter
    ) {
        guard fromMs != 0 || untilMs != 0 else { return }
        writer.key(name)
        writer.beginObject()
        if fromMs != 0 { writer.member("start", Instant.format(fromMs)) }
        if untilMs != 0 { writer.member("end", Instant.format(untilMs)) }
        writer.endObject()
    }
}
