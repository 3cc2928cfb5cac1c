import FHIR
import FHIRXML

/// Problems and allergies.
extension CDAReader {
    private static let clinicalStatuses = [
        "55561003": "active", "73425007": "inactive", "413322009": "resolved",
        "392521001": "inactive",
    ]
    private static let problemStatuses = clinicalStatuses.merging([
        "277022003": "remission", "246455001": "recurrence", "263855007": "relapse",
        "255227004": "recurrence", "90734009": "active", "7087005": "active", suspected: "active",
        ruledOut: "inactive",
    ]) { first, _ in first }
    private static let suspected = "415684004"
    private static let ruledOut = "410516002"
    /// The codes for problem, disease and clinical finding. Negated, they mean "no known problems".
    private static let anyProblem: Set<String> = ["55607006", "64572001", "404684003"]
    private static let problemList = "11450-4"
    /// The problem types for a family member, and SNOMED CT's family history.
    private static let familyTypes: Set<String> = [
        "75312-9", "75313-7", "75314-5", "75315-2", "75316-0", "75317-8", "75318-6", "75319-4",
        "57177007",
    ]
    /// Finding context and subject relationship context, with the values that change nothing.
    private static let contexts = ["408729009": "410515003", "408732007": "410604004"]

    /// Throws for a problem whose type or qualifiers say that the patient may not have it.
    private func requireOwn(_ node: XMLTree) throws {
        if concept(node["code"])?.codes.contains(where: Self.familyTypes.contains) == true {
            throw DocumentError("it is about another person")
        }
        for qualifier in node["value"]?.all("qualifier") ?? [] {
            if let usual = qualifier["name"]?.code.flatMap({ Self.contexts[$0] }),
                qualifier["value"]?.code != usual
            {
                throw DocumentError(
                    "a qualifier changes whether the patient has the problem", needsReview: true)
            }
        }
    }

    func condition(_ node: XMLTree, _ context: Context) throws -> JSONValue {
        try requireOwn(node)
        guard var code = concept(node["value"]) ?? uncoded(node) else {
            throw DocumentError("it names no problem")
        }
        var isRefuted = node.isNegated
        if isRefuted, node["value"]?.code.map(Self.anyProblem.contains) == true {
            // Such as "no complications".
            guard context.sectionCode ?? Self.problemList == Self.problemList else {
                throw DocumentError("it says only that this section has no problems")
            }
            code = .concept(CodeSystems.snomed, "160245001", "No known problems") ?? code
            isRefuted = false
        }
        let stated = statedStatus(node, Self.problemStatuses)
        let certainty = node.related(.status).first?["value"]?.code
        if certainty == Self.ruledOut { isRefuted = true }
        let end = try time(node.at("effectiveTime/high"))
        // C-CDA writes UNK for a problem that was resolved at an unknown time.
        let isOver = end != nil || node.at("effectiveTime/high")?.nullFlavor == "UNK"
        var status = stated ?? (isOver ? "resolved" : concernStatus(node, context))
        // FHIR allows an end only for a problem that is over (con-4).
        if end != nil, !["inactive", "resolved", "remission"].contains(status) {
            status = "resolved"
        }
        let verification = verification(node, context, isRefuted: isRefuted)
        let isListed =
            context.sectionCode == Self.problemList || context.concern?.has(.healthConcern) == true
        let isDiagnosis = !isListed && context.concern?.has(.problemConcern) == false
        let category = isListed ? "problem-list-item" : isDiagnosis ? "encounter-diagnosis" : nil
        return JSONValue.element([
            "resourceType": "Condition",
            "clinicalStatus": JSONValue.term(
                "condition-clinical", verification == nil ? status : nil),
            "verificationStatus": JSONValue.term(
                "condition-ver-status",
                verification ?? (certainty == Self.suspected ? "provisional" : nil)),
            "category": [JSONValue.term("condition-category", category)], "code": code,
            "bodySite": node.all("targetSiteCode").map { concept($0) },
            "onsetDateTime": onset(node),
            "abatementDateTime": verification == nil ? end : nil,
            "recordedDate": authorTime(node),
        ])
    }

    /// A problem that has no code is named by its narrative.
    private func uncoded(_ node: XMLTree) -> JSONValue? {
        node["value"]?.nullFlavor == "OTH" ? concept(nil, text: text(node["text"])) : nil
    }

    /// Some senders end an allergy when a reaction ends, so an active concern takes precedence.
    private func allergyStatus(_ node: XMLTree, _ context: Context) -> String? {
        let end = node.at("effectiveTime/high")
        let concern = concernStatus(node, context)
        let isOver = end?.attribute("value") != nil || concern != nil && end?.nullFlavor == "UNK"
        return isOver && concern != "active" ? "resolved" : concern
    }

    /// What an entry's status observation says.
    func statedStatus(_ node: XMLTree, _ known: [String: String]) -> String? {
        guard let value = (node.related(.allergyStatus) + node.related(.status)).first?["value"],
            let code = value.code
        else { return nil }
        if known[code] == nil {
            document.review(
                "The \(node.place) is stored, but its status observation is not understood.")
        }
        return known[code]
    }

    private func concernStatus(_ node: XMLTree, _ context: Context) -> String? {
        if ["aborted", "suspended", "held"].contains(node.status) { return "inactive" }
        guard let concern = context.concern, Template.concerns.contains(where: concern.has) else {
            return nil
        }
        switch concern.status {
        case "active": return "active"
        case "completed", "suspended", "aborted", "held": return "inactive"
        default: return nil
        }
    }

    private func verification(_ node: XMLTree, _ context: Context, isRefuted: Bool) -> String? {
        let void: Set<String?> = ["nullified", "cancelled"]
        return void.contains(node.status) || void.contains(context.concern?.status)
            ? "entered-in-error" : isRefuted ? "refuted" : nil
    }

    /// By the observation's value.
    private static let allergyKinds: [String: (type: String?, category: String?)] = [
        "419199007": ("allergy", nil), "416098002": ("allergy", "medication"),
        "414285001": ("allergy", "food"), "426232007": ("allergy", "environment"),
        "59037007": ("intolerance", "medication"), "235719002": ("intolerance", "food"),
        "419511003": (nil, "medication"), "418471000": (nil, "food"), "420134006": (nil, nil),
        "418038007": (nil, nil),
    ]
    /// SNOMED CT's "no known allergy" codes, by the category that they deny.
    private static let denials: [String?: (code: String, text: String)] = [
        nil: ("716186003", "No known allergy"),
        "medication": ("409137002", "No known drug allergy"),
        "food": ("429625007", "No known food allergy"),
        "environment": ("428607008", "No known environmental allergy"),
    ]
    /// Codes and phrases that deny allergies without `negationInd`, with their category.
    private static let statedDenials: [String: String?] = [
        "716186003": nil, "160244002": nil, "no known allergies": nil, "no known allergy": nil,
        "nka": nil, "409137002": "medication", "no known drug allergies": "medication",
        "no known drug allergy": "medication", "nkda": "medication", "429625007": "food",
        "428607008": "environment", "no known active allergies": nil,
        "no known medication allergies": "medication", "no known food allergies": "food",
        "no known environmental allergies": "environment",
    ]
    private static let anySubstance = "105590001"
    private static let anyDrug = "410942007"
    private static let criticalities = [
        "CRITH": "high", "CRITL": "low", "CRITU": "unable-to-assess",
    ]
    private static let severities = [
        "255604002": "mild", "6736007": "moderate", "24484000": "severe",
    ]

    func allergy(_ node: XMLTree, _ context: Context) throws -> JSONValue {
        let agent = node.all("participant").compactMap { $0.at("participantRole/playingEntity") }
        guard agent.count <= 1 else { throw DocumentError("it names several substances") }
        let substance =
            concept(agent.first?["code"], text: agent.first?["name"].flatMap(text))
            ?? (agent.first?["code"]?.nullFlavor == "OTH"
                ? concept(nil, text: freeText(node["text"])) : nil)
        let kind = node["value"]?.code.flatMap { Self.allergyKinds[$0] }
        let denial = try denial(node, agent.first?["code"], substance)
        // A value outside the list of kinds names the allergy itself, such as "allergy to eggs".
        guard let code = denial ?? substance ?? (kind == nil ? concept(node["value"]) : nil) else {
            throw DocumentError("it names no substance")
        }
        let verification = verification(node, context, isRefuted: node.isNegated && denial == nil)
        // FHIR requires a status (ait-1), and nothing says that this allergy is over.
        let status =
            statedStatus(node, Self.clinicalStatuses) ?? allergyStatus(node, context)
            ?? "active"
        var resource = JSONValue.element([
            "resourceType": "AllergyIntolerance", "code": code,
            "clinicalStatus": JSONValue.term(
                "allergyintolerance-clinical",
                verification == "entered-in-error" ? nil : verification == nil ? status : "inactive"
            ),
            "verificationStatus": JSONValue.term("allergyintolerance-verification", verification),
            "recordedDate": authorTime(node),
        ])
        guard denial == nil else { return resource }
        let criticality = node.related(.criticality).first?["value"]?.code
        resource.set("type", kind?.type)
        resource.set("category", [kind?.category])
        resource.set("criticality", criticality.flatMap { Self.criticalities[$0] })
        resource.set("onsetDateTime", onset(node))
        let severity = node.related(.severity).first?["value"]
        let reactions = node.related(.reaction).compactMap { reaction($0, severity: severity) }
        resource.set(
            "reaction",
            reactions.isEmpty ? [reaction(nil, severity: severity)] : reactions.map { $0 })
        return resource
    }

    /// The concept for "no known allergy", if that is what the observation says.
    private func denial(_ node: XMLTree, _ code: XMLTree?, _ substance: JSONValue?) throws
        -> JSONValue?
    {
        func denying(_ category: String?) -> JSONValue? {
            Self.denials[category].flatMap { .concept(CodeSystems.snomed, $0.code, $0.text) }
        }
        let isUncoded = substance?.codes.isEmpty ?? true
        let phrase = isUncoded ? substance?.label?.lowercased() : nil
        for name in [code?.code, node["value"]?.code, phrase].compactMap({ $0 }) {
            if let category = Self.statedDenials[name] { return denying(category) }
        }
        let isGeneral =
            substance == nil || [Self.anySubstance, Self.anyDrug].contains(code?.code)
        guard node.isNegated, isGeneral else { return nil }
        guard let kind = node["value"]?.code.flatMap({ Self.allergyKinds[$0] }) else {
            // The caller maps a statement such as "no allergy to eggs" to a refuted allergy.
            if substance == nil { return nil }
            throw DocumentError("it does not say what kind of allergy it denies")
        }
        guard kind.type != "intolerance" else {
            throw DocumentError("it denies intolerances, which says nothing about allergies")
        }
        return denying(code?.code == Self.anyDrug ? "medication" : kind.category)
    }

    /// FHIR stores a severity only in a reaction, so a reaction without a manifestation is kept to
    /// hold the severity.
    private func reaction(_ node: XMLTree?, severity overall: XMLTree?) -> JSONValue? {
        let severity = node?.related(.severity).first?["value"] ?? overall
        let unnamed = severity?.code == nil ? nil : "Reaction not stated"
        guard
            let sign = concept(node?["value"]) ?? concept(nil, text: text(node?["text"]) ?? unnamed)
        else { return nil }
        let level = severity?.code.flatMap { Self.severities[$0] }
        return JSONValue.element([
            "manifestation": [sign], "onset": node.flatMap(onset), "severity": level,
            // Such as "moderate to severe", for which FHIR has no code.
            "description": level == nil ? concept(severity)?.label.map { "Severity: \($0)" } : nil,
        ])
    }
}
