import CairnKit

/// A command of the basis contract, in hex, and the patient whom it is about.
struct PreparedConsent: Codable {
    let command, subject: String
}

struct DutyList: Codable {
    struct Duty: Codable {
        let id, statute, grantee: String
        /// Left out if the caller may not know the patient.
        let patient: String?
        let sinceMs: UInt64
        let untilMs: UInt64?
    }

    static let route = Route<NoBody, DutyList>(.get, "/api/v1/duties")

    let duties: [Duty]
}

/// What patients permit and forbid, and laws demand, as FHIR Consents.
struct ConsentHandler: RouteHandler {
    let context: RouteContext

    /// Keeps the terms of what somebody is about to stamp: a consent, or a duty with its statute.
    func prepare(isDuty: Bool) async throws -> Response {
        try parameters.requireOnly(isDuty ? ["statute"] : [])
        let caller = try caller
        let reader = try reader
        let lookup = isDuty ? reader.lookup.demanded() : reader.lookup
        let consents = node.access.consents
        let (draft, subject) = try await call.body.collect(
            limitBytes: GatewayLimits.consentBodyBytesMax
        ) { body in
            guard let document = try? JSONDocument(input: body) else {
                throw NodeError(
                    .badRequest, "the body is not valid JSON", hint: "send a FHIR Consent")
            }
            return try ConsentDocument.read(document.root) { try consents.actor($0, for: reader) }
        }
        if isDuty || !draft.forbids { try records.requireOnline() }
        try node.access.requireRoom(forQuestionOf: caller)
        try lookup.named(subject, type: "Patient")
        for record in draft.patientsRecords { try lookup.named(record) }
        let prepared =
            if isDuty {
                try consents.prepareDuty(
                    draft, statute: parameters.value("statute") ?? "", of: subject,
                    by: caller.person)
            } else {
                try await consents.prepare(draft, of: subject, by: caller.person)
            }
        let command = Hex.encode(Wire.encode(prepared.command))
        return try .json(
            encoding: PreparedConsent(command: command, subject: prepared.reference),
            status: .created)
    }

    /// What laws demand, as far as it is in force, or will be.
    func duties() throws -> DutyList {
        let reader = try reader
        let duties = try node.access.consents.duties().map { duty in
            let opened = duty.basis.opened
            let isKnown = try reader.lookup.demanded(by: duty.id).knows(duty.reference)
            return DutyList.Duty(
                id: "\(duty.id)", statute: duty.statute, grantee: Hex.encode(opened.grantee),
                patient: isKnown ? duty.reference : nil, sinceMs: duty.basis.sinceMs,
                untilMs: opened.untilMs == 0 ? nil : opened.untilMs)
        }
        return DutyList(duties: duties)
    }

    /// A patient's consents and objections that are in force, or will be.
    func list() async throws -> Response {
        try parameters.requireOnly(["subject"])
        guard let subject = try parameters.value("subject") else {
            throw NodeError(
                .badRequest, "the subject parameter is missing", hint: "add subject=ID of a patient"
            )
        }
        let reader = try reader
        let patient = try reader.lookup.named(subject, type: "Patient")
        let all = try await node.access.consents.all(of: subject, for: caller.person, as: reader)
        var consents = all.map {
            ConsentDocument.resource(
                $0.draft, subject: $0.reference, stamped: ($0.id, $0.basis), isVoid: $0.isVoid)
        }
        consents += try await node.access.foreignConsents(of: patient, for: reader)
            .map { try $0.resource(subject: patient.reference) }
        return .json(JSONObject(["consents": JSONValue.keeping(consents)]).bytes, isFHIR: false)
    }
}
