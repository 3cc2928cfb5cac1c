import FHIRXML

/// What most elements of CDA have.
extension XMLTree {
    private static let templateRoot = "2.16.840.1.113883.10.20.22.4."
    private static let templatesByCode: [String: Template] = [
        "48767-8": .comment, "33999-4": .status,
    ]
    private static let templatesByRoot: [String: Template] = [
        "2.16.840.1.113883.10.20.15.3.8": .pregnancy,
        "2.16.840.1.113883.10.20.15.3.1": .deliveryDate,
    ]
    private static let synonyms = [
        "obsolete": "nullified", "canceled": "cancelled", "discontinued": "aborted",
        "complete": "completed", "final": "completed",
    ]
    static let negations = ["negationInd", "actionNegationInd", "valueNegationInd"]
    private static let inline: Set<String> = ["content", "sub", "sup", "linkHtml"]

    /// An attribute without surrounding blanks; `nil` if it is empty.
    func attribute(_ name: String) -> String? { attributes[name].flatMap(Self.collapsed) }

    var code: String? { attribute("code") }
    var nullFlavor: String? { attribute("nullFlavor") }
    /// A code of ActStatus, unless the sender made one up.
    var status: String? { (self["statusCode"]?.code?.lowercased()).map { Self.synonyms[$0] ?? $0 } }
    var isNegated: Bool {
        Self.negations.contains { ["true", "1"].contains(attribute($0)?.lowercased()) }
    }

    /// Whether a detail of an entry holds, and is about the patient.
    var isAsserted: Bool {
        !isNegated && !isUncertain && self["subject"] == nil
            && !["nullified", "cancelled", "aborted"].contains(status)
    }

    /// Whether it is marked as uncertain, or its negation is no boolean.
    var isUncertain: Bool {
        self["uncertaintyCode"]?.code == "U"
            || Self.negations.contains {
                ![nil, "true", "1", "false", "0"].contains(attribute($0)?.lowercased())
            }
    }

    /// The statement with the status of the act around it, if that act has been called off.
    func within(_ outer: XMLTree) -> XMLTree {
        let isConcern = Template.concerns.contains(where: outer.has)
        let endings =
            isConcern
            ? [] : ["cancelled", "aborted"] + (outer.name == "act" ? ["suspended", "held"] : [])
        guard let ending = outer.status, let code = outer["statusCode"], status != "nullified",
            ending == "nullified" || endings.contains(ending)
        else { return self }
        var result = self
        result.content.insert(.element(code), at: 0)
        return result
    }

    /// `xsi:type` without a prefix.
    var dataType: String? { attribute("type")?.split(separator: ":").last.map(String.init) }

    /// Its C-CDA entry templates. Senders still use older ones for comments and statuses.
    var templates: [Template] {
        let known = all("templateId").compactMap { $0.attribute("root") }.compactMap {
            $0.hasPrefix(Self.templateRoot)
                ? Int($0.dropFirst(Self.templateRoot.count)).flatMap(Template.init)
                : Self.templatesByRoot[$0]
        }
        guard known.isEmpty, let code = self["code"]?.code else { return known }
        return Self.templatesByCode[code].map { [$0] } ?? []
    }

    func has(_ template: Template) -> Bool { templates.contains(template) }

    /// What the statements inside it inherit, without them: a look-up would scan them all.
    var inherited: XMLTree {
        var seen: Set<Template> = []
        let known = all("templateId").filter { id in
            var holder = self
            holder.content = [.element(id)]
            return holder.templates.contains { seen.insert($0).inserted }
        }
        var result = self
        result.content =
            (known + ["statusCode", "effectiveTime", "category", "code"].compactMap { self[$0] })
            .map(Content.element)
        return result
    }

    /// The clinical statements in its child elements of this name.
    func statements(in wrapper: String) -> [XMLTree] {
        all(wrapper).flatMap(\.statements)
    }

    /// The clinical statements among its child elements.
    var statements: [XMLTree] { children.filter { Self.statementNames.contains($0.name) } }

    private static let statementNames: Set<String> = [
        "act", "encounter", "observation", "observationMedia", "organizer", "procedure",
        "regionOfInterest", "substanceAdministration", "supply",
    ]

    /// Its related statements of one template, unless they are negated or withdrawn.
    func related(_ template: Template) -> [XMLTree] {
        all("entryRelationship").filter { !$0.isNegated }.flatMap(\.children)
            .filter { $0.has(template) && $0.isAsserted }
    }

    /// The first element at a path of names, such as `patientRole/patient`.
    func at(_ path: String) -> XMLTree? {
        path.split(separator: "/").reduce(self) { (node: XMLTree?, name) in node?[String(name)] }
    }

    /// Its text on one line, without what is marked as deleted.
    var words: String? { Self.collapsed(spaced) }

    private var spaced: String {
        guard attributes["revised"] != "delete" else { return "" }
        return content.map {
            switch $0 {
            case .text(let text): text
            case .element(let child):
                Self.inline.contains(child.name) ? child.spaced : " \(child.spaced) "
            }
        }.joined()
    }

    /// Where it is, for a message.
    var place: String { "\(name) at line \(line)" }

    /// Appends what it says, without prefixes and layout.
    func appendFingerprint(to bytes: inout [UInt8]) {
        bytes += name.utf8
        for (key, value) in attributes.sorted(by: <) where key != "schemaLocation" {
            bytes += "\u{1}\(key)=\(key == "type" ? dataType ?? "" : value)".utf8
        }
        for part in content {
            switch part {
            case .text(let text):
                bytes += Self.collapsed(text).map { Array("\u{2}\($0)".utf8) } ?? []
            case .element(let child):
                bytes.append(3)
                child.appendFingerprint(to: &bytes)
            }
        }
        bytes.append(4)
    }

    private static func collapsed(_ text: String) -> String? {
        let words = text.utf8.split { $0 <= 0x20 }
        return words.isEmpty
            ? nil : String(decoding: Array(words.joined(separator: [0x20])), as: UTF8.self)
    }
}

/// C-CDA's entry templates, by the last number of their OID.
enum Template: Int {
    case resultOrganizer = 1, result, problemConcern, problem, healthStatus
    case status = 6, allergy, severity, reaction
    case procedureAct = 12, procedureObservation, procedure
    case medication = 16
    case indication = 19, instruction
    case vitalSignsOrganizer = 26, vitalSign, allergyStatus
    case allergyConcern = 30
    case dischargeDiagnosis = 33, admissionDiagnosis, dischargeMedication, admissionMedication
    case productInstance = 37, socialHistory
    case encounter = 49, supply
    case postprocedureDiagnosis = 51, immunization, refusalReason
    case coverage = 60, policy
    case comment = 64, preoperativeDiagnosis, functionalOrganizer, functionalStatus
    case assessment = 69
    case mentalStatus = 74, mentalOrganizer
    case smokingStatus = 78
    case encounterDiagnosis = 80
    case tobaccoUse = 85, assessmentItem
    case guarantor = 88
    case entryReference = 122
    case intervention = 131, healthConcern
    case equipmentOrganizer = 135
    case criticality = 145
    case freeTextSig = 147
    case pregnancy = 293
    case deliveryDate = 297
    case udiOrganizer = 311

    static let concerns: [Template] = [.problemConcern, .allergyConcern, .healthConcern]
    static let procedures: [Template] = [.procedure, .procedureAct, .procedureObservation]
}
