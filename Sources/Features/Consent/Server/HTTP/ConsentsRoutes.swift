import AccessPolicy
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import NodeSupport

/// What patients permit and forbid, and laws demand, as FHIR Consents.
extension Handlers {
    /// Keeps the terms of what somebody is about to stamp: a consent, or a duty with its statute.
    func prepareConsent(_ call: Call, isDuty: Bool) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(isDuty ? ["statute"] : [])
        let caller = try call.requireCaller()
        let reader = isDuty ? try reader(call).demanded() : try reader(call)
        let (draft, subject) = try await call.body.collect(
            limitBytes: GatewayLimits.consentBodyBytesMax
        ) { body in
            guard let document = try? JSONDocument(input: body) else {
                throw NodeError(
                    .badRequest, "the body is not valid JSON", hint: "send a FHIR Consent")
            }
            return try ConsentDocument.read(document.root) {
                try node.access.consents.actor($0, for: reader)
            }
        }
        try node.access.requireRoom(forQuestionOf: caller)
        try reader.named(subject, type: "Patient")
        for record in draft.patientsRecords { try reader.named(record) }
        let consents = node.access.consents
        let prepared =
            if isDuty {
                try consents.prepareDuty(
                    draft, statute: parameters.value("statute") ?? "", of: subject,
                    by: caller.person)
            } else {
                try await consents.prepare(draft, of: subject, by: caller.person)
            }
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("command", Hex.encode(Wire.encode(prepared.command)))
        writer.member("subject", prepared.reference)
        writer.endObject()
        return Response.json(writer.bytes, status: .created, isFHIR: false)
    }

    /// What laws demand, as far as it is in force, or will be.
    func duties(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        let reader = try reader(call)
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("duties")
        writer.beginArray()
        for duty in try node.access.consents.duties() {
            writer.beginObject()
            writer.member("id", "\(duty.id)")
            writer.member("statute", duty.basis.opened.statute)
            if try reader.demanded(by: duty.id).knows(duty.reference) {
                writer.member("patient", duty.reference)
            }
            writer.member("grantee", Hex.encode(duty.basis.opened.grantee))
            writer.key("sinceMs")
            writer.integer(Int(clamping: duty.basis.sinceMs))
            if duty.basis.opened.untilMs != 0 {
                writer.key("untilMs")
                writer.integer(Int(clamping: duty.basis.opened.untilMs))
            }
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// A patient's consents and objections that are in force, or will be.
    func consents(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["subject"])
        guard let subject = parameters.value("subject") else {
            throw NodeError(
                .badRequest, "the subject parameter is missing", hint: "add subject=ID of a patient"
            )
        }
        let person = try call.requireCaller().person
        let reader = try reader(call)
        try reader.named(subject, type: "Patient")
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("consents")
        writer.beginArray()
        for known in try await node.access.consents.all(of: subject, for: person, as: reader) {
            writer.raw(
                ConsentDocument.json(
                    known.draft, subject: known.reference, stamped: (known.id, known.basis)))
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }
}
