/// How sensitive a resource is, by its codes and by what its author says in `meta.security`.
package struct SensitivityLabel: Sendable {
    /// Names of the classes of sensitive data that it belongs to.
    package let codes: Set<String>
    /// Those that the rules alone give it, whatever somebody declassified.
    package let judged: Set<String>
    /// Whether the rules could judge it: a finding in nothing but words says nothing to them.
    package let isKnown: Bool
    /// Whether its author said so, and neither the rules nor what it is derived from count.
    package let isFixed: Bool
    /// What it is derived from, or speaks of, and is as sensitive as: references to records,
    /// without people, places and the visit in which it came about. Each once.
    package let sources: [(type: String, id: String)]

    /// A resource whose author declassified it has the classes that stand beside this mark alone.
    package init(of resource: JSONView, by rules: SensitivityTable = .shared) {
        let type = resource["resourceType"]?.string ?? ""
        var walk = SensitivityWalk(rules)
        let readsNames = !SensitivityLabel.named.contains(type)
        if let labels = resource["meta"]?["security"],
            labels.elementsOrSelf.contains(where: SensitivityLabel.isDeclassified)
        {
            walk.visit(labels)
            codes = walk.codes
            walk.codes = []
            walk.readsNames = readsNames
            walk.visit(resource, without: "meta")
            judged = walk.codes
            isKnown = true
            isFixed = true
            sources = []
        } else {
            walk.readsNames = readsNames
            walk.visit(resource)
            codes = walk.codes
            judged = walk.codes
            isFixed = false
            isKnown =
                !SensitivityLabel.isClinical(type) || SensitivityLabel.isJudged(resource, by: rules)
            sources = SensitivityLabel.sources(of: resource)
        }
    }

    /// Whether resources of a type say how somebody is.
    package static func isClinical(_ type: String) -> Bool { clinical.contains(type) }

    /// Whether the rules know the code systems of what a resource is about: a code that says how
    /// bad it is, or where, tells nothing of that.
    private static func isJudged(_ resource: JSONView, by rules: SensitivityTable) -> Bool {
        var hasSubject = false
        var isKnown = true
        for path in topics {
            path.forEachValue(in: resource) { topic in
                let codings = topic["coding"]?.elementsOrSelf
                // Elements of other datatypes have the same names.
                guard codings != nil || topic["text"] != nil else { return }
                hasSubject = true
                isKnown = isKnown && codings?.contains(where: rules.judges) ?? false
            }
        }
        return hasSubject && isKnown
    }

    /// Where resources of the clinical types say what they are about.
    private static let topics = [
        ["code"], ["type"], ["medicationCodeableConcept"], ["event"], ["description"],
        ["procedureCode"], ["topic"], ["condition", "code"], ["activity", "detail", "code"],
        ["contained", "code"], ["vaccineCode"],
    ].map { names in
        SearchPath(
            steps: names.map { Array($0.utf8) }, datatype: "CodeableConcept", target: nil,
            system: nil, isAbsolute: false)
    }

    private static func sources(of resource: JSONView) -> [(type: String, id: String)] {
        var known: Set<String> = []
        let all = ReferenceFinder.references(in: resource).compactMap {
            occurrence -> (type: String, id: String)? in
            guard occurrence.kind == .reference,
                case .relative(let type, let id, _) = occurrence.target,
                known.insert("\(type)/\(id)").inserted
            else { return nil }
            return (type, id)
        }
        // An original holds all that was made from it: a Provenance's targets, and what is related
        // to a document.
        if resource["resourceType"]?.isString("Provenance") == true,
            all.contains(where: { $0.type == "Binary" })
        {
            return all.filter { $0.type != "Binary" }
        }
        let related = Set(
            resource["context"]?["related"]?.elements.compactMap { $0["reference"]?.string } ?? [])
        return all.filter {
            !surroundings.contains($0.type)
                || !related.isEmpty && related.contains("\($0.type)/\($0.id)")
        }
    }

    /// Of HL7's ActCode: the label that stood here does not hold any more.
    static func isDeclassified(_ coding: JSONView) -> Bool {
        coding["code"]?.isString("DECLASSIFYLABEL") ?? false
    }

    /// Types of which codes alone count, not their names: everybody has to know who somebody is,
    /// and what they do not bear.
    private static let named: Set<String> = ["AllergyIntolerance", "Patient"]

    /// Types that say how somebody is.
    private static let clinical: Set<String> = [
        "AdverseEvent", "AllergyIntolerance", "CarePlan", "ClinicalImpression", "Communication",
        "Composition", "Condition", "DetectedIssue", "DiagnosticReport", "DocumentReference",
        "FamilyMemberHistory", "Flag", "Goal", "ImagingStudy", "Immunization", "Media",
        "MedicationAdministration", "MedicationDispense", "MedicationRequest",
        "MedicationStatement", "Observation", "Procedure", "QuestionnaireResponse",
        "RiskAssessment", "ServiceRequest",
    ]

    private static let surroundings: Set<String> = [
        "Account", "Appointment", "Binary", "CareTeam", "Coverage", "Device", "Encounter",
        "Endpoint", "EpisodeOfCare", "Group", "HealthcareService", "Location", "Organization",
        "Patient", "Practitioner", "PractitionerRole", "RelatedPerson", "Schedule", "Slot",
    ]
}

/// Goes through a value and looks at everything that has a system and a code, at the names of codes
/// and files, at the types of resources, and at what they refer to.
private struct SensitivityWalk {
    var codes: Set<String> = []
    /// Whether names of codes count where it is.
    var readsNames = false
    /// Whether it is in something that a `display` without a code, or a `title`, names.
    private var isNamed = false
    /// Whether it is in an `item`, of which the `text` is a question of a form.
    private var isAsked = false
    private let rules: SensitivityTable
    private let types: SensitivityTable.System?
    private let references: SensitivityTable.System?
    private let confidentiality: SensitivityTable.System?

    init(_ rules: SensitivityTable) {
        self.rules = rules
        types = rules[SensitivityRules.type]
        references = rules[SensitivityRules.reference]
        confidentiality = rules[SensitivityRules.confidentiality]
    }

    mutating func visit(_ view: JSONView, without name: StaticString? = nil) {
        for element in view.elements { visit(element) }
        var system: String?
        var code: String?
        var display: JSONView?
        for (key, value) in view.members {
            if let name, key.isString(name) { continue }
            switch value.kind {
            case .object, .array: visit(value, of: key)
            case .string where key.isString("system"): system = value.string
            case .string where key.isString("code"): code = value.string
            case .string where key.isString("display") || key.isString("title"): display = value
            case .string where key.isString("text"):
                if !isAsked || SensitivityWalk.isAffirmed(view) { read(value) }
            case .string where key.isString("resourceType"): add(value, types)
            case .string where key.isString("reference"): add(value, references)
            // A document's author says it so: a code without its system.
            case .string where key.isString("confidentiality"): add(value, confidentiality)
            default: break
            }
        }
        if let display, isNamed || code != nil { read(display) }
        guard let code else { return }
        let rules = system.map { self.rules[$0] } ?? self.rules.system(of: code)
        codes.formUnion(rules?.classes(of: code) ?? [])
    }

    private mutating func visit(_ value: JSONView, of key: JSONView) {
        let before = (readsNames, isNamed, isAsked)
        readsNames = readsNames && !SensitivityWalk.isOther(key)
        isNamed =
            key.isString("coding") || key.isString("medicationReference")
            || key.isString("attachment") || key.isString("presentedForm")
        isAsked = key.isString("item")
        visit(value)
        (readsNames, isNamed, isAsked) = before
    }

    /// Whether a `text` or `display` below an element is no name of a code, or of a label, which
    /// counts by its code. Remarks, warnings on a box, and what is normal for whom, name what
    /// somebody does not have, too.
    private static func isOther(_ key: JSONView) -> Bool {
        key.isString("meta") || key.isString("securityLabel") || key.isString("name")
            || key.isString("address") || key.isString("note") || key.isString("progress")
            || key.isString("dosage") || key.isString("dosageInstruction")
            || key.isString("referenceRange")
    }

    /// Whether somebody gave a question another answer than "no": a form asks everybody the same.
    private static func isAffirmed(_ item: JSONView) -> Bool {
        guard let answers = item["answer"]?.elementsOrSelf else { return false }
        return answers.contains { answer in
            let text = answer["valueCoding"]?["display"] ?? answer["valueString"]
            return answer["valueBoolean"]?.bool != false && text?.string?.lowercased() != "no"
        }
    }

    private mutating func read(_ name: JSONView) {
        guard readsNames, let text = name.string else { return }
        codes.formUnion(rules.words.classes(of: text))
    }

    private mutating func add(_ value: JSONView, _ rules: SensitivityTable.System?) {
        guard let rules, let text = value.string else { return }
        codes.formUnion(rules.classes(of: text))
    }
}
