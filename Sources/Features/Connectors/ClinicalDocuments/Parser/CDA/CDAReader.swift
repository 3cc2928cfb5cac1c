import FHIR
import FHIRXML

/// Maps a CDA document as HL7's C-CDA on FHIR does (https://hl7.org/fhir/us/ccda/).
final class CDAReader {
    /// What a statement takes from the section and the acts around it.
    struct Context {
        /// The section, and the number of the entry in it.
        var place = ""
        let sectionCode: String?
        /// Whether it is about somebody else, such as a relative.
        var isAboutOther: Bool
        var concern: XMLTree?
        /// Those of a concern with one statement, which they are about.
        var comments: [XMLTree] = []
    }

    let root: XMLTree
    var document = ClinicalDocument()
    /// The elements of the narrative by their ID, and the texts of those that were needed.
    private(set) var narrative: [String: XMLTree] = [:]
    var texts: [String: String?] = [:]
    var copiedBytes = 0

    private static let namespace = "urn:hl7-org:v3"
    private static let familyHistory = "10157-6"
    /// Acts whose related statements are facts about the patient, unlike those of a risk.
    private static let containers: [Template] = [
        .problemConcern, .allergyConcern, .healthConcern, .dischargeDiagnosis, .admissionDiagnosis,
        .preoperativeDiagnosis, .postprocedureDiagnosis, .encounterDiagnosis, .dischargeMedication,
        .admissionMedication, .intervention,
    ]

    init(_ root: XMLTree) { self.root = root }

    func read() throws -> ClinicalDocument {
        guard root.name == "ClinicalDocument", root.namespace == Self.namespace else {
            throw DocumentError("the root element must be ClinicalDocument in \(Self.namespace)")
        }
        guard let body = root.at("component/structuredBody") ?? root.at("component/nonXMLBody")
        else { throw DocumentError("the document has no structuredBody or nonXMLBody") }
        index(body)
        try readHeader()
        if body.name == "nonXMLBody" { readUnstructured(body["text"]) }
        try readSections(in: body, depth: 0, isAboutOther: false)
        root.appendFingerprint(to: &document.fingerprint)
        return document
    }

    private func index(_ node: XMLTree) {
        if let id = node.attribute("ID"), narrative[id] == nil { narrative[id] = node }
        node.children.forEach(index)
    }

    private func readUnstructured(_ text: XMLTree?) {
        guard let text, text.attribute("representation") != "B64", text.words != nil else {
            return document.note("The body is an embedded or linked file. It is in the original.")
        }
        document.sections = [
            .init(title: "Text", depth: 0, narrative: [.element(.preformatted, [.text(text.text)])])
        ]
    }

    private func readSections(in parent: XMLTree, depth: Int, isAboutOther: Bool) throws {
        for section in parent.all("component").compactMap({ $0["section"] }) {
            let code = section["code"]
            let title = section["title"]?.words ?? code?.attribute("displayName") ?? "Untitled"
            document.sections.append(
                .init(
                    title: title, depth: depth,
                    narrative: section["text"].map(NarrativeNode.content) ?? []))
            document.restrict(to: section["confidentialityCode"]?.code)
            var context = Context(
                sectionCode: code?.code,
                isAboutOther: isAboutOther || section["subject"] != nil
                    || code?.code == Self.familyHistory)
            let name = String(title.unicodeScalars.prefix(DocumentLimits.nameMax))
            for (number, entry) in zip(1..., section.all("entry")) {
                context.place = "\(name), entry \(number)"
                let statements = entry.statements
                if statements.isEmpty { omit(entry, context, "it has no clinical statement") }
                for statement in statements { map(statement, context) }
                guard document.resources.count <= DocumentLimits.resourcesMax else {
                    throw ClinicalDocument.tooManyEntries
                }
            }
            try readSections(in: section, depth: depth + 1, isAboutOther: context.isAboutOther)
        }
    }

    private func map(_ node: XMLTree, _ context: Context) {
        guard !node.has(.entryReference) else { return }
        reporting(node, context) {
            if let resource = try resource(node, context) {
                try add(resource, node, context)
            } else if node.has(.resultOrganizer) {
                try addReport(node, context)
            } else if node.has(.vitalSignsOrganizer) {
                try addVitalSigns(node, context)
            } else if Self.containers.contains(where: node.has) {
                var inner = node.statements(in: "entryRelationship")
                guard !node.isNegated else { throw DocumentError("it is negated as a whole") }
                guard !inner.isEmpty else { throw DocumentError("it has no statements") }
                var context = context
                context.concern = node.inherited
                let (comments, others) = (
                    node.related(.comment), inner.filter { !$0.has(.comment) }
                )
                context.comments = []
                if others.count == 1, others[0].name != "organizer",
                    inner.count == comments.count + 1
                {
                    (inner, context.comments) = (others, comments)
                }
                for statement in inner { map(statement, context) }
            } else {
                if node.has(.encounter) {
                    for diagnosis in node.related(.encounterDiagnosis) { map(diagnosis, context) }
                }
                throw DocumentError("entries of this kind are not imported")
            }
        }
    }

    /// The resource of a statement that maps to exactly one.
    private func resource(_ node: XMLTree, _ context: Context) throws -> JSONValue? {
        for template in node.templates {
            switch template {
            case .problem: return try condition(node, context)
            case .allergy: return try allergy(node, context)
            case .medication: return try medication(node, context)
            case .immunization: return try immunization(node)
            case .procedure, .procedureAct, .procedureObservation: return try procedure(node)
            case .result: return try observation(node, category: nil)
            case .vitalSign: return try observation(node, category: "vital-signs")
            case .smokingStatus, .tobaccoUse, .socialHistory:
                return try observation(node, category: "social-history")
            default: continue
            }
        }
        return nil
    }

    /// Maps a statement that is a fact about the patient, and notes why any other is left out.
    func reporting(_ node: XMLTree, _ context: Context, _ step: () throws -> Void) {
        do {
            guard !context.isAboutOther, node["subject"] == nil else {
                throw DocumentError("it is about another person")
            }
            guard node.nullFlavor == nil else { throw DocumentError("it has no information") }
            let mood = node.attribute("moodCode") ?? "EVN"
            guard mood == "EVN" || mood == "INT" && node.has(.medication) else {
                throw DocumentError("it is a plan or a goal")
            }
            try step()
        } catch {
            omit(node, context, "\(error)")
        }
    }

    /// A detail whose fault must not cost the entry, such as the onset of an allergy.
    func detail<Value>(_ name: String, of node: XMLTree, _ read: () throws -> Value?) -> Value? {
        do { return try read() } catch {
            document.note("The \(node.place) is mapped without its \(name): \(error).")
            return nil
        }
    }

    func authorTime(_ node: XMLTree) -> String? {
        detail("author's time", of: node) { try time(node.at("author/time")) }
    }

    func onset(_ node: XMLTree) -> String? {
        detail("onset", of: node) { try start(node["effectiveTime"]) }
    }

    /// Completes and validates a resource. Returns a reference to it.
    @discardableResult
    func add(_ resource: JSONValue, _ node: XMLTree, _ context: Context) throws -> JSONValue {
        guard document.resources.count <= DocumentLimits.resourcesMax else {
            throw ClinicalDocument.tooManyEntries
        }
        var resource = resource
        let subject = ["AllergyIntolerance", "Immunization"].contains(resource.type)
        resource.set("identifier", identifiers(node))
        resource.set(
            subject ? "patient" : "subject",
            JSONValue.element(["reference": ClinicalDocument.patientLink]))
        if resource.type != "DiagnosticReport" {
            let comments = node.related(.comment) + context.comments
            resource.set("note", comments.map { JSONValue.element(["text": text($0["text"])]) })
        }
        // A report's results are valid already.
        var checked = resource
        checked.set("result", nil)
        if let problem = ClinicalDocument.linked(checked, "Patient/p", []).problem {
            throw DocumentError(problem)
        }
        document.resources.append(resource)
        omitNested(in: node, of: resource.type, context)
        return JSONValue.element([
            "reference": ClinicalDocument.link(to: document.resources.count - 1),
            "display": resource["code"]?.label,
        ])
    }
}
