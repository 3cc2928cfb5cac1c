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
        /// The comments of a concern that has a single statement. They are about that statement.
        var comments: [XMLTree] = []
    }

    let root: XMLTree
    var document = ClinicalDocument()
    /// The elements of the narrative by their ID, and the texts of those that were needed.
    private(set) var narrative: [String: XMLTree] = [:]
    var texts: [String: String?] = [:]
    var copiedBytes = 0
    /// How many items of lists were left out.
    var unreadCount = 0
    /// The UTC offset of the header, such as `-0500`.
    var zone: Substring = ""

    private static let namespace = "urn:hl7-org:v3"
    private static let familyHistory = "10157-6"
    /// Summaries of care, discharge and transfer, and referrals. Other notes may list only
    /// what mattered that day.
    private static let summaries: Set<String?> = [
        "34133-9", "60591-5", "18842-5", "18761-7", "57133-1",
    ]
    /// Acts whose related statements are facts about the patient, unlike those of a risk.
    private static let containers: [Template] = [
        .problemConcern, .allergyConcern, .healthConcern, .dischargeDiagnosis, .admissionDiagnosis,
        .preoperativeDiagnosis, .postprocedureDiagnosis, .encounterDiagnosis, .dischargeMedication,
        .admissionMedication, .intervention, .coverage, .equipmentOrganizer, .functionalOrganizer,
        .mentalOrganizer,
    ]
    /// Statements that count as facts in their own right, wherever they are nested.
    static let independent: [Template] = [.assessment, .deliveryDate]
    private static let actStatuses: Set<String?> = [
        nil, "normal", "new", "active", "completed", "held", "suspended", "aborted", "cancelled",
        "nullified",
    ]
    private static let patientElements = [
        "AllergyIntolerance": "patient", "Coverage": "beneficiary", "Device": "patient",
        "Immunization": "patient",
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
        if node.name == "confidentialityCode" { document.restrict(to: node.code) }
        // The security observation of Data Segmentation for Privacy.
        if node.name == "observation", node["code"]?.code == "SECCLASSOBS" {
            document.restrict(to: node["value"]?.code)
        }
        for child in node.children where child.name != "thumbnail" {
            if let file = WrappedFile(child, in: node) {
                document.files.append(file)
                if file.bytes == nil {
                    document.note("The file in the \(child.place) is not valid base64.")
                }
            } else if ["nonXMLBody", "observationMedia"].contains(node.name),
                child["reference"] != nil, child.words == nil
            {
                document.note("The \(node.place) refers to a file that was not sent with it.")
            }
            index(child)
        }
    }

    private func readUnstructured(_ text: XMLTree?) {
        guard let text, text.words != nil,
            let words = document.files.isEmpty ? text.text : document.files[0].text
        else { return }
        document.sections = [
            .init(title: "Text", depth: 0, narrative: [.element(.preformatted, [.text(words)])])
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
            var context = Context(
                sectionCode: code?.code,
                isAboutOther: isAboutOther || section["subject"] != nil
                    || code?.code == Self.familyHistory)
            let name = String(title.unicodeScalars.prefix(DocumentLimits.nameMax))
            let listType =
                context.isAboutOther ? nil : code?.code.flatMap { DocumentLineage.listTypes[$0] }
            let before = (count: document.resources.count, unread: unreadCount)
            var isWhole = section.nullFlavor == nil && Self.summaries.contains(root["code"]?.code)
            for (number, entry) in zip(1..., section.all("entry")) {
                context.place = "\(name), entry \(number)"
                let statements = entry.statements
                if statements.isEmpty { omit(entry, context, "it has no clinical statement") }
                let start = document.resources.count
                for statement in statements { map(statement, context) }
                if document.resources.count == start,
                    !statements.contains(where: { $0.has(.comment) || $0.has(.healthStatus) })
                {
                    isWhole = false
                }
                guard document.resources.count <= DocumentLimits.resourcesMax else {
                    throw ClinicalDocument.tooManyEntries
                }
            }
            try readSections(in: section, depth: depth + 1, isAboutOther: context.isAboutOther)
            guard let listType else { continue }
            let places = document.resources.indices.dropFirst(before.count).filter {
                document.resources[$0].type == listType
            }
            document.list(
                listType, places,
                isWhole: isWhole && !places.isEmpty && unreadCount == before.unread)
        }
    }

    func map(_ node: XMLTree, _ context: Context) {
        guard !node.has(.entryReference) else { return }
        reporting(node, context) {
            if (Template.procedures + [.supply]).contains(where: node.has),
                addDevices(of: node, context), node.has(.supply) || concept(node["code"]) == nil
            {
                omitNested(in: node, of: "Device", context)
            } else if let resource = try resource(node, context) {
                try add(resource, node, context)
            } else if node.has(.resultOrganizer) {
                try addReport(node, context)
            } else if node.has(.vitalSignsOrganizer) {
                try addVitalSigns(node, context)
            } else if Self.containers.contains(where: node.has) {
                try mapContents(of: node, context)
            } else {
                if node.has(.encounter) {
                    let nested = [Template.encounterDiagnosis] + Self.independent
                    for inner in try contents(of: node, context)
                    where nested.contains(where: inner.has) {
                        map(inner, context)
                    }
                }
                throw DocumentError("entries of this kind are not imported")
            }
        }
    }

    private func mapContents(of node: XMLTree, _ context: Context) throws {
        var inner = try contents(of: node, context)
        guard !inner.isEmpty else { throw DocumentError("it has no statements") }
        var context = context
        context.concern = node.inherited
        context.comments = []
        let comments = node.related(.comment)
        let others = inner.filter { !$0.has(.comment) }
        if others.count == 1, others[0].name != "organizer", inner.count == comments.count + 1 {
            inner = others
            context.comments = comments
        }
        for statement in inner { map(statement, context) }
    }

    /// The statements in an act or an organizer, which end with it.
    func contents(of node: XMLTree, _ context: Context) throws -> [XMLTree] {
        guard !node.isNegated else {
            throw DocumentError("it is negated as a whole", needsReview: true)
        }
        guard Self.actStatuses.contains(node.status) else { throw DocumentError.unknownStatus }
        let outer = node.inherited
        return node.all(node.name == "organizer" ? "component" : "entryRelationship").flatMap {
            link -> [XMLTree] in
            guard link.isNegated || link.isUncertain else {
                return link.statements.map { $0.within(outer) }
            }
            for inner in link.statements {
                omit(inner, context, "its relationship is negated", needsReview: true)
            }
            return []
        }
    }

    /// The resource of a statement that maps to exactly one.
    private func resource(_ node: XMLTree, _ context: Context) throws -> JSONValue? {
        // The later templates specialise the earlier ones.
        let special = [Template.pregnancy, .assessment].filter(node.has)
        for template in special + node.templates {
            switch template {
            case .problem: return try condition(node, context)
            case .allergy: return try allergy(node, context)
            case .medication, .freeTextSig: return try medication(node, context)
            case .immunization: return try immunization(node)
            case .procedure, .procedureAct, .procedureObservation: return try procedure(node)
            case .result: return try observation(node, category: nil)
            case .vitalSign: return try observation(node, category: "vital-signs")
            case .smokingStatus, .tobaccoUse, .socialHistory, .deliveryDate:
                return try observation(node, category: "social-history")
            case .pregnancy: return try pregnancy(node)
            case .assessment: return try assessment(node)
            case .functionalStatus, .mentalStatus: return try observation(node, category: "survey")
            case .policy: return try coverage(node)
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
            guard
                mood == "EVN" || mood == "INT" && (node.has(.medication) || node.has(.freeTextSig))
            else {
                throw DocumentError("it is a plan or a goal")
            }
            guard !node.isUncertain else {
                throw DocumentError(
                    "it does not say for certain whether it holds", needsReview: true)
            }
            try step()
        } catch {
            let isItem = [Template.allergy, .problem, .policy].contains(where: node.has)
            if isItem || context.concern != nil && node["templateId"] == nil { unreadCount += 1 }
            if isItem, !context.isAboutOther { document.hasUnreadEntries = true }
            omit(
                node, context, "\(error)",
                needsReview: (error as? DocumentError)?.needsReview == true)
        }
    }

    /// Reads an optional detail, such as an allergy's onset. An error in it must not drop the
    /// entry.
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
        if !Self.actStatuses.contains(node.status) {
            guard resource["status"]?.string == "unknown" else { throw DocumentError.unknownStatus }
            document.review(
                "\(context.place): the \(node.place) is stored, but \(DocumentError.unknownStatus)."
            )
        }
        resource.set("identifier", identifiers(node))
        resource.set(
            Self.patientElements[resource.type] ?? "subject",
            JSONValue.element(["reference": ClinicalDocument.patientLink]))
        if !["Coverage", "Device", "DiagnosticReport"].contains(resource.type) {
            let comments = node.related(.comment) + context.comments
            let notes = comments.map { JSONValue.element(["text": text($0["text"])]) }
            resource.set("note", (resource["note"]?.items ?? []) + notes)
        }
        // A report's results and a statement's device are valid already.
        var checked = resource
        checked.set("result", nil)
        checked["device"]?.set("reference", nil)
        if let problem = ClinicalDocument.linked(checked, "Patient/p", []).problem {
            throw DocumentError(problem)
        }
        let link = ClinicalDocument.link(to: document.resources.count)
        document.resources.append(resource)
        omitNested(in: node, of: resource.type, context)
        return JSONValue.element([
            "reference": link,
            "display": resource["code"]?.label,
        ])
    }
}
