package import CairnKit

extension ConsentDocument {
    /// Most exceptions and records in one consent: each access decision about the patient checks
    /// them all.
    private static let partsMax = 256
    /// The statuses of a Consent that is meant to take effect. Others have ended or were never
    /// valid.
    private static let standings: Set<String> = ["active", "draft", "proposed"]

    /// Parses a FHIR Consent.
    ///
    /// - Parameter named: resolves a reference such as `Practitioner/7`; `nil` if it names nobody.
    /// - Returns: the consent's terms, and the reference to its Patient.
    /// - Throws: `NodeError`: `unprocessable` with the element that is not understood.
    package static func read(
        _ consent: JSONView, named: (String) throws -> Named? = { _ in nil }
    ) throws -> (draft: ConsentDraft, subject: String) {
        guard consent.resourceType == "Consent",
            let subject = ReferenceView(consent["patient"])?.literal,
            let provision = consent["provision"]
        else {
            throw NodeError(
                .unprocessable, "the body is not a Consent with a patient and a provision",
                hint: "docs/guides/consent.md has an example")
        }
        if let status = consent["status"], !standings.contains(status.string ?? "") {
            throw problem("status", standings.sorted().joined(separator: ", "))
        }
        for name in ["implicitRules", "modifierExtension"] where consent[name] != nil {
            throw problem(name, "remove this element")
        }
        if let scope = consent["scope"], !has(scope, "patient-privacy") {
            throw problem("scope", "expected patient-privacy")
        }
        var draft = ConsentDraft()
        draft.forbids = try forbids(provision)
        // The policy rule denies by default but is not enforced, so others would keep their access.
        if !draft.forbids, let rule = consent["policyRule"], ConsentPolicyRule.closes(rule) {
            throw problem(
                "policyRule", "deny everybody in the outer provision and permit in nested ones")
        }
        let (first, member) = try read(
            provision, forbids: draft.forbids, also: ["type", "period", "data", "provision"], named)
        draft.provision = first
        draft.grantee = member
        let (from, until) = try period(provision["period"])
        draft.fromMs = UInt64(clamping: from)
        // 0 means no end, so an end before 1970 is stored as 1.
        draft.untilMs = until < 0 ? 1 : UInt64(until)
        (draft.records, draft.contexts) = try data(provision)
        if draft.forbids {
            if provision["actor"] == nil { draft.provision.everyone = true }
        } else {
            // Without an action, a permit covers only reading, FHIR's default.
            if first.operations.isEmpty {
                draft.provision.operations = [AccessOperation.read.rawValue]
            }
            // A record that is named explicitly is permitted, however sensitive it is.
            if !draft.records.isEmpty, draft.contexts.isEmpty, provision["securityLabel"] == nil {
                draft.provision.sensitivity = Choice<Sensitivity>.all.codes
            }
        }
        for part in try elements(provision, "provision") { try take(part, into: &draft, named) }
        draft.stated = try stated(by: consent)
        return (draft, subject)
    }

    /// Reads an inner provision: an exception, or more of what the outer one permits.
    private static func take(
        _ part: JSONView, into draft: inout ConsentDraft, _ named: (String) throws -> Named?
    ) throws {
        func hasOnly(_ name: String) -> Bool {
            part[name] != nil
                && part.members.allSatisfy { key, _ in ["type", name].contains(key.string ?? "") }
        }
        let isForbidden = try forbids(part)
        // Ignore a permit for BTG alone: break-glass access does not depend on consent.
        if !isForbidden, part["purpose"] != nil, try purposes(part, forbids: false).isEmpty {
            return
        }
        if isForbidden == draft.forbids {
            guard !isForbidden, hasOnly("securityLabel") else {
                throw problem(
                    "provision",
                    "a nested provision must have the opposite type, or permit more by "
                        + "securityLabel only; use a separate consent for anything else"
                )
            }
            let more = try sensitivity(part, forbids: false)
            draft.provision.sensitivity = Set(draft.provision.sensitivity + more).sorted()
        } else if part["data"] != nil {
            guard hasOnly("data") else {
                throw problem("provision", "a nested provision with data allows only type and data")
            }
            let (records, contexts) = try data(part)
            draft.exceptedRecords += records
            draft.exceptedContexts += contexts
            // Terms that are too large to be read back would block all other consents.
            guard draft.exceptedContexts.count <= partsMax else {
                throw problem("data", "at most \(partsMax) visits and authors can be excepted")
            }
        } else {
            let (exception, other) = try read(part, forbids: isForbidden, also: ["type"], named)
            guard other == nil || other == draft.grantee else {
                throw problem("actor", "all actors must be at the same member")
            }
            draft.exceptions.append(exception)
        }
    }

    private static func forbids(_ provision: JSONView) throws -> Bool {
        switch provision["type"]?.string {
        case "permit": false
        case "deny": true
        default: throw problem("type", "expected permit or deny")
        }
    }

    private static func read(
        _ provision: JSONView, forbids: Bool, also known: Set<String>,
        _ named: (String) throws -> Named?
    ) throws -> (WireTermsProvision, member: Identifier?) {
        let all = known.union(["actor", "action", "securityLabel", "purpose", "dataPeriod"])
        for (key, _) in provision.members where !all.contains(key.string ?? "") {
            throw problem("\(key.string ?? "")", "remove this unsupported element")
        }
        let (receiver, member) = try whom(provision, named)
        var wire = receiver
        wire.operations = try elements(provision, "action").map { action in
            guard let code = action["coding"]?.elements.map({ $0 }).first?["code"]?.string,
                let found = operations.first(where: { $0.code == code })
            else { throw problem("action", operations.map(\.code).joined(separator: ", ")) }
            return found.operation.rawValue
        }.sorted()
        wire.purposes = try purposes(provision, forbids: forbids)
        guard !wire.purposes.isEmpty || provision["purpose"] == nil else {
            throw problem("purpose", "break-glass access (BTG) needs no consent")
        }
        wire.sensitivity = try sensitivity(provision, forbids: forbids)
        if !forbids, let labels = provision["securityLabel"]?.elements,
            !labels.contains(where: { $0["code"]?.string == "N" })
        {
            throw problem("securityLabel", "a permit must include ordinary data: add N")
        }
        (wire.dataFromMs, wire.dataUntilMs) = try period(provision["dataPeriod"])
        return (wire, member)
    }

    private static func whom(
        _ provision: JSONView, _ named: (String) throws -> Named?
    ) throws -> (WireTermsProvision, member: Identifier?) {
        var wire = WireTermsProvision()
        var member: Identifier?
        for actor in try elements(provision, "actor") {
            if let role = actor["role"], !has(role, "IRCP") {
                throw problem("actor", "the role must be IRCP (information recipient)")
            }
            let reference = ReferenceView(actor["reference"])
            let found = try reference?.literal.flatMap(named)
            let value = found?.value ?? reference?.identifier?.value ?? ""
            let id = Identifier(hex: value)
            switch (found?.kind ?? reference?.identifier?.system.flatMap(Actor.init), id) {
            case (.member, let id?) where member == nil: member = id
            case (.person, let id?) where wire.whom == nil: wire.person = id.bytes.field
            case (.team, let id?) where wire.whom == nil: wire.team = id.bytes.field
            case (.role, _) where wire.whom == nil: wire.role = value
            case (.attribute, _) where wire.whom == nil: wire.attribute = value
            default:
                throw problem(
                    "actor",
                    "specify at most one member and one person, team, role or attribute, by "
                        + "reference to a local record that identifies them, or by an identifier "
                        + "with one of the systems "
                        + Actor.allCases.map(\.rawValue).joined(separator: ", ")
                )
            }
        }
        return (wire, member)
    }

    /// The records that a provision names, and the contexts (visits, care plans, episodes or
    /// authors) through which it names others.
    private static func data(
        _ provision: JSONView
    ) throws -> (records: [String], contexts: [String]) {
        var records: [String] = []
        var contexts: [String] = []
        for data in try elements(provision, "data") {
            guard let meaning = data["meaning"]?.string,
                let record = ReferenceView(data["reference"])?.literal
            else { throw problem("data", "each entry needs a meaning and a reference") }
            if meaning == instance {
                records.append(record)
            } else if RecordContext(reference: record)?.rawValue == meaning {
                contexts.append(record)
            } else {
                throw problem(
                    "data",
                    "meaning must be instance for a record, related for an Encounter, CarePlan or "
                        + "EpisodeOfCare, or authoredby for an author"
                )
            }
        }
        return (records, contexts)
    }

    /// A provision's purposes. A permit omits BTG, since break-glass access needs no consent.
    private static func purposes(_ provision: JSONView, forbids: Bool) throws -> [String] {
        let known = PurposeOfUse.allCases.map { $0.rawValue.uppercased() }
        return try words(
            provision, "purpose", ["v3-ActReason"],
            known.joined(separator: ", ") + "; BTG is always permitted; for a research project use "
                + "HRESCH and an actor attribute such as project=lungs"
        ) { code in
            if code == "BTG", !forbids { return [] }
            return PurposeOfUse(rawValue: code.lowercased()).map { [$0.rawValue] }
        }
    }

    private static func sensitivity(_ provision: JSONView, forbids: Bool) throws -> [String] {
        try words(
            provision, "securityLabel", ["v3-Confidentiality", "v3-ActCode"],
            "expected N (in a permit only), R for all sensitive classes, or one of ETH, ETHUD, "
                + "GDIS, HIV, OPIOIDUD, PSY, SDV, SEX"
        ) { code in
            switch code {
            case "N": return forbids ? nil : []
            case "R": return Choice<Sensitivity>.all.codes
            case "ETH": return [Sensitivity.sud.rawValue]
            default: return Sensitivity(rawValue: code.lowercased()).map { [$0.rawValue] }
            }
        }
    }

    /// Maps a list of codings to Cairn's own codes.
    ///
    /// - Parameter systems: the accepted HL7 code systems; codes of any other may mean anything.
    private static func words(
        _ provision: JSONView, _ name: String, _ systems: [String], _ hint: String,
        _ meaning: (String) -> [String]?
    ) throws -> [String] {
        var found: Set<String> = []
        for coding in try elements(provision, name) {
            let isKnown = coding["system"].map { system in
                systems.contains { codes + $0 == system.string }
            }
            guard isKnown ?? true, let code = coding["code"]?.string,
                let words = meaning(code.uppercased())
            else { throw problem(name, hint) }
            found.formUnion(words)
        }
        return found.sorted()
    }

    private static func has(_ concept: JSONView, _ code: String) -> Bool {
        concept["coding"]?.elements.contains { $0["code"]?.string == code } ?? false
    }

    /// A period's first and last millisecond, with 0 for an open end. A bound that is exactly 0 is
    /// moved one millisecond into the period.
    private static func period(_ period: JSONView?) throws -> (fromMs: Int64, untilMs: Int64) {
        guard let period else { return (0, 0) }
        let members = period.members.map { $0 }
        let isPlain = members.allSatisfy { key, value in
            ["start", "end"].contains(key.string ?? "") && value.string != nil
        }
        guard isPlain, !members.isEmpty else {
            throw problem("period", "expected start, end or both")
        }
        func time(
            _ name: String, inside: Int64, _ pick: ((lowMs: Int64, highMs: Int64)) -> Int64
        ) throws -> Int64 {
            guard let text = period[name]?.string else { return 0 }
            guard let ms = Instant.parse(text) ?? FHIRTime.range(text).map(pick) else {
                throw problem("period", "\(name) is not a valid date")
            }
            return ms == 0 ? inside : ms
        }
        return (try time("start", inside: 1, \.lowMs), try time("end", inside: -1, \.highMs))
    }

    /// The items of an element that FHIR defines as a list. Refuses an empty list or any other
    /// value, which would restrict nothing.
    static func elements(_ view: JSONView, _ name: String) throws -> [JSONView] {
        guard let list = view[name] else { return [] }
        let elements = list.elements.map { $0 }
        guard (1...partsMax).contains(elements.count) else {
            throw problem(name, "expected a list of 1 to \(partsMax) entries")
        }
        return elements
    }

    static func problem(_ element: String, _ hint: String) -> NodeError {
        NodeError(
            .unprocessable, "the consent's \(element) is invalid or unsupported", hint: hint)
    }
}
