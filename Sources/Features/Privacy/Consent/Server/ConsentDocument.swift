package import CairnKit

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

    /// The Consent as JSON text.
    ///
    /// - Parameters:
    ///   - subject: `Patient/id`.
    ///   - stamped: the transaction that opened it, and what the ledger has of it; `nil`: nobody
    ///     stamped it yet.
    package static func json(
        _ draft: ConsentDraft, subject: String, stamped: (id: Digest, basis: WireBasisState)? = nil
    ) -> [UInt8] {
        resource(draft, subject: subject, stamped: stamped).bytes
    }

    static func resource(
        _ draft: ConsentDraft, subject: String, stamped: (id: Digest, basis: WireBasisState)?,
        isVoid: Bool = false
    ) -> JSONObject {
        var consent = JSONObject(["resourceType": "Consent"])
        if let (id, basis) = stamped {
            consent = consent.adding([
                "id": "\(id)",
                "meta": JSONObject(["lastUpdated": Instant.format(Int64(clamping: basis.sinceMs))]),
                // In which capacity it was signed, and by which law somebody is a guardian.
                "extension": extensions("urn:cairn:capacity", [basis.opened.capacity])
                    + extensions("urn:cairn:legal", [draft.legal.uppercased()]),
            ])
        }
        consent = consent.adding([
            "modifierExtension": extensions("urn:cairn:untouched", draft.untouched),
            "status": stamped == nil ? "proposed" : isVoid ? "inactive" : "active",
            "scope": JSONObject.concept(codes + "consentscope", "patient-privacy"),
            "category": [JSONObject.concept("http://loinc.org", "59284-0")],
            "patient": JSONObject.reference(subject),
        ])
        consent.add(contentsOf: statements(draft.stated, subject, stamped))
        return consent.adding(["provision": provision(draft)])
    }

    private static func extensions(_ url: String, _ codes: [String]) -> [JSONObject] {
        codes.filter { !$0.isEmpty }.map { JSONObject(["url": url, "valueCode": $0]) }
    }

    private static func provision(_ draft: ConsentDraft) -> JSONObject {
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
        let opposite = JSONObject(["type": draft.forbids ? "permit" : "deny"])
        var exceptions = draft.exceptions.map {
            terms($0, nil, forbids: !draft.forbids, after: opposite)
        }
        let excepted = data(draft.exceptedRecords, draft.exceptedContexts)
        if !excepted.isEmpty { exceptions.append(opposite.adding(["data": excepted])) }
        let head = JSONObject([
            "type": draft.forbids ? "deny" : "permit",
            "period": period(Int64(clamping: draft.fromMs), Int64(clamping: draft.untilMs)),
        ])
        return terms(outer, draft.grantee, forbids: draft.forbids, after: head)
            .adding(["data": data(draft.records, draft.contexts), "provision": exceptions])
    }

    private static func data(_ records: [String], _ contexts: [String]) -> [JSONObject] {
        // What is neither is refused when it is read. Left out, it would narrow nothing.
        let all =
            records.map { (instance, $0) }
            + contexts.map { ((RecordContext(reference: $0) ?? .visit).rawValue, $0) }
        return all.map { JSONObject(["meaning": $0, "reference": JSONObject.reference($1)]) }
    }

    /// Appends who may do what, and for which purposes, to the first members of a provision.
    private static func terms(
        _ provision: WireTermsProvision, _ member: Identifier?, forbids: Bool,
        after head: JSONObject
    ) -> JSONObject {
        var actors: [(Actor, String)] = member.map { [(.member, "\($0)")] } ?? []
        switch provision.whom {
        case .person(let id): actors.append((.person, Hex.encode(id)))
        case .role(let role): actors.append((.role, role))
        case .attribute(let attribute): actors.append((.attribute, attribute))
        case .team(let id): actors.append((.team, Hex.encode(id)))
        case .everyone: actors = []
        case nil: break
        }
        let recipient = JSONObject.concept(codes + "v3-ParticipationType", "IRCP")
        let named = actors.map {
            JSONObject(["role": recipient, "reference": reference(nil, $0.rawValue, $1)])
        }
        let actions = provision.operations.map { code in
            let action = operations.first { $0.operation.rawValue == code }?.code ?? code
            return JSONObject.concept(codes + "consentaction", action)
        }
        let labels = labels(of: provision.sensitivity, forbids: forbids).map { code in
            let system = ["N", "R"].contains(code) ? "v3-Confidentiality" : "v3-ActCode"
            return JSONObject.coding(codes + system, code)
        }
        let purposes = provision.purposes.map {
            JSONObject.coding(codes + "v3-ActReason", $0.uppercased())
        }
        return head.adding([
            "actor": named, "action": actions, "securityLabel": labels, "purpose": purposes,
            "dataPeriod": period(provision.dataFromMs, provision.dataUntilMs),
        ])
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

    /// A logical reference.
    static func reference(_ type: String?, _ system: String, _ value: String) -> JSONObject {
        JSONObject(["type": type, "identifier": JSONObject.identifier(system, value)])
    }

    /// 0: open.
    private static func period(_ fromMs: Int64, _ untilMs: Int64) -> JSONObject {
        JSONObject([
            "start": fromMs == 0 ? nil : Instant.format(fromMs),
            "end": untilMs == 0 ? nil : Instant.format(untilMs),
        ])
    }
}
