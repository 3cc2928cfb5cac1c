/// A part of a resource that the built-in rules cannot vouch for, and that may therefore be of any
/// sensitivity class.
///
/// Labels say what is known to be sensitive, and no list of words can be complete. So a record goes
/// by itself to another member or a limited guardian only if it has no such part. Whatever is not
/// listed here as harmless counts as one.
package enum Unclassified: Hashable, Sendable {
    /// A note, or other prose.
    case text(String)
    /// An attachment, with its title.
    case file(String)
    /// A concept without a code from a known system, a diagnosis in other words than its code's, or
    /// a short text such as a result. The system and the code may be empty.
    case term(String, system: String, code: String)
    /// A medicine's name. Beside the ATC code of a substance, it only must not be a sensitive one.
    case medicine(String, isCoded: Bool = false)
    /// A medicine that another record describes, by that Medication's id.
    case medication(id: String)

    /// Types that are always ordinary: nobody can treat a patient safely without them.
    private static let essential: Set<String> = ["AllergyIntolerance", "Coverage", "Patient"]

    /// The unclassified parts of a resource, in their order. A label that an officer has set
    /// classifies the whole record.
    package static func parts(of resource: JSONView) -> [Unclassified] {
        let labels = resource["meta"]?["security"]?.elementsOrSelf
        guard !essential.contains(resource["resourceType"]?.string ?? ""),
            labels?.contains(where: SensitivityLabel.isDeclassified) != true
        else { return [] }
        var walk = UnclassifiedWalk()
        walk.visit(resource: resource)
        return walk.parts
    }
}

/// Visits every value of a resource along with its datatype.
private struct UnclassifiedWalk {
    private(set) var parts: [Unclassified] = []
    private let rules = SensitivityTable.shared

    /// Longer text is prose, even where a name is expected.
    private static let termBytesMax = 120

    /// Contained resources that describe who and where, not what.
    private static let parties: Set<String> = [
        "Coverage", "Location", "Organization", "Patient", "Practitioner", "PractitionerRole",
        "RelatedPerson",
    ]
    /// Datatypes that hold numbers, times, names and addresses.
    private static let inertTypes: Set<String> = [
        "Address", "Age", "ContactPoint", "Count", "Distance", "Duration", "HumanName",
        "Money", "Period", "Quantity", "Range", "Ratio", "SampledData",
    ]
    /// Elements that qualify a finding without stating one, and serial numbers.
    private static let qualifiers: Set<String> = [
        "bodySite", "category", "class", "clinicalStatus", "courseOfTherapyType",
        "dataAbsentReason", "distinctIdentifier", "doseNumberString", "form", "function", "id",
        "interpretation", "laterality", "referenceRange", "linkId", "lotNumber", "method",
        "modality", "modelNumber",
        "priority", "relationship", "resourceType", "role", "route",
        "serialNumber", "seriesDosesString", "severity", "site", "sopClass", "verificationStatus",
    ]
    /// Text without which a prescription could not be checked. Only keywords hold it back.
    private static let directions: Set<String> = ["dosage", "dosageInstruction", "statusReason"]
    /// References whose display names a finding.
    private static let findings: Set<String> = [
        "about", "addresses", "condition", "detail", "focus", "reasonReference", "supportingInfo",
        "supportingInformation",
    ]

    mutating func visit(resource: JSONView) {
        guard let type = resource["resourceType"]?.string.flatMap(TypeLayout.init(resourceType:))
        else { return parts.append(.text("")) }
        visit(members: resource, of: type)
    }

    private mutating func visit(members object: JSONView, of parent: TypeLayout) {
        for (key, value) in object.members {
            guard let name = key.string, !Self.qualifiers.contains(name) else { continue }
            let type = name.hasPrefix("_") ? TypeLayout.element : parent.element(named: name)?.type
            guard let type else {
                parts.append(.text(""))
                continue
            }
            guard !Self.directions.contains(name) else {
                scan(value)
                continue
            }
            for item in value.elementsOrSelf { visit(item, as: type, named: name, in: parent) }
        }
    }

    private mutating func visit(
        _ value: JSONView, as type: TypeLayout, named name: String, in parent: TypeLayout
    ) {
        switch type.name {
        case "string", "markdown": add(term: value.string ?? "")
        case "uri", "url": if value.string?.contains("Binary/") == true { parts.append(.file("")) }
        case "Annotation": parts.append(.text(value["text"]?.string ?? ""))
        case "Attachment", "base64Binary": parts.append(.file(value["title"]?.string ?? ""))
        case "Narrative": visit(narrative: value)
        case "Coding": visit(codings: [CodingView(json: value)], text: nil)
        case "CodeableConcept":
            let concept = CodeableConceptView(json: value)
            let isMedicine =
                ["medicationCodeableConcept", "vaccineCode"].contains(name)
                || parent.name.hasPrefix("Medication")
                    && ["code", "itemCodeableConcept"].contains(name)
            if isMedicine {
                visit(medicine: concept)
            } else if ["reasonCode", "valueCodeableConcept"].contains(name)
                || name == "code" && ["Condition", "Procedure"].contains(parent.name)
            {
                visit(diagnosis: concept)
            } else {
                visit(codings: concept.codings, text: concept.text)
            }
        case "Reference": visit(reference: value, named: name)
        case "Identifier": if let text = value["value"] { scan(text) }
        case "Meta":
            for tag in value.items("tag") where tag["display"] != nil {
                visit(codings: [CodingView(json: tag)], text: nil)
            }
        case "Extension" where Self.isBookkeeping(value): scan(value)
        case "Extension":
            // Its URL alone can state a finding. A part of an extension has a plain name.
            let url = value["url"]?.string ?? ""
            if url.contains(":"), !Self.isAdministrative(url) {
                parts.append(.term("", system: url, code: url))
            }
            visit(members: value, of: type)
        default:
            if type.form == .anyResource {
                guard !Self.parties.contains(value["resourceType"]?.string ?? "") else { return }
                visit(resource: value)
            } else if type.form == .complex, !Self.inertTypes.contains(type.name) {
                visit(members: value, of: type)
            }
        }
    }

    /// A generated narrative only repeats the other elements.
    private mutating func visit(narrative: JSONView) {
        guard let text = narrative["div"] else { return }
        if narrative["status"]?.isString("additional") == true {
            parts.append(.text(text.string ?? ""))
        } else {
            scan(text)
        }
    }

    private mutating func visit(codings: [CodingView], text: String?) {
        let name = text ?? codings.lazy.compactMap(\.display).first ?? ""
        guard name.utf8.count <= Self.termBytesMax || text == nil else {
            return parts.append(.text(name))
        }
        // An administrative code, such as "other", says nothing about the text beside it.
        let isKnown = codings.contains {
            rules.judges($0.json)
                || $0.system.map(Self.isAdministrative) == true
                    && (text == nil || text == $0.display)
        }
        guard !isKnown else { return }
        let coding = codings.first
        parts.append(.term(name, system: coding?.system ?? "", code: coding?.code ?? ""))
    }

    /// People type what they like beside the code of a diagnosis, a procedure or a finding.
    private mutating func visit(diagnosis concept: CodeableConceptView) {
        func words(_ text: String) -> [Substring] {
            SensitivityWords.key(text).split(separator: " ")
        }
        let displayed = Set(concept.codings.compactMap(\.display).flatMap(words))
        guard let text = concept.text, !displayed.isSuperset(of: words(text)),
            text.utf8.count <= Self.termBytesMax,
            let coding = concept.codings.first(where: { rules.judges($0.json) })
        else { return visit(codings: concept.codings, text: concept.text) }
        parts.append(.term(text, system: coding.system ?? "", code: coding.code ?? ""))
    }

    /// The rules classify the substances of ATC and all vaccines. The formulary judges by names.
    private mutating func visit(medicine concept: CodeableConceptView) {
        let name = concept.displayText ?? ""
        guard name.utf8.count <= Self.termBytesMax || concept.text == nil else {
            return parts.append(.text(name))
        }
        let isCoded = concept.codings.contains {
            $0.system == "http://hl7.org/fhir/sid/cvx"
                || Self.atc.contains($0.system ?? "") && $0.code?.count == "N02BE01".count
        }
        parts.append(.medicine(name, isCoded: isCoded))
    }

    private static let atc = Set(SensitivityRules.systems.filter { $0.0 == "atc" }.map(\.1))

    private mutating func visit(reference: JSONView, named name: String) {
        let literal = reference["reference"]?.string ?? ""
        let display = reference["display"]
        if literal.contains("Binary/") { return parts.append(.file(display?.string ?? "")) }
        if name == "medicationReference", !literal.hasPrefix("#") {
            guard case .relative("Medication", let id, _) = ReferenceTarget(literal) else {
                return parts.append(.medicine(display?.string ?? ""))
            }
            parts.append(.medication(id: id))
        }
        guard let display else { return }
        if Self.findings.contains(name) { add(term: display.string ?? "") } else { scan(display) }
    }

    private mutating func add(term text: String) {
        guard text.contains(where: \.isLetter) else { return }
        let isShort = text.utf8.count <= Self.termBytesMax
        parts.append(isShort ? .term(text, system: "", code: "") : .text(text))
    }

    /// Adds the texts in a value that have a sensitive keyword.
    private mutating func scan(_ value: JSONView) {
        if let text = value.string, !rules.words.classes(of: text).isEmpty {
            parts.append(.text(text))
        }
        for element in value.elements { scan(element) }
        for (key, member) in value.members where !key.isString("system") { scan(member) }
    }

    /// Whether a code system or an extension is one of the standards' own, or Cairn's.
    private static func isAdministrative(_ system: String) -> Bool {
        let clinical = ["/sid/", "icd", "urn:cairn:codes:", "urn:cairn:question"]
        guard !clinical.contains(where: { system.contains($0) }) else { return false }
        return [
            "http://terminology.hl7.org/", "http://hl7.org/fhir/", "http://dicom.nema.org/",
            "http://unitsofmeasure.org", "urn:ietf:", "urn:iso:", "urn:cairn:",
        ].contains(where: { system.hasPrefix($0) })
    }

    /// Whether an extension is one of Cairn's own that hold neither typed text nor a file.
    private static func isBookkeeping(_ element: JSONView) -> Bool {
        guard let url = element["url"]?.string, url.hasPrefix("urn:cairn:") else { return false }
        return !["reason", "comment", "file", "original"].contains { url.contains($0) }
    }
}
