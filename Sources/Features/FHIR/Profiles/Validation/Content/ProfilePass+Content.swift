import CairnKit
import Terminology

/// The rules that apply by a resource's or element's type, without any profile.
extension ProfilePass {
    func checkContent(_ nodes: [FHIRPathNode]) {
        let resources = nodes.filter(\.isResource)
        enclosed = Dictionary(grouping: resources.compactMap(\.json).filter { $0["url"] != nil }) {
            Canonical(of: $0).url
        }
        for node in nodes where !node.isResource { descend(at: node) { check(element: node) } }
        for node in resources { descend(at: node) { check(resource: node) } }
    }

    private func check(element node: FHIRPathNode) {
        switch node.typeName {
        case "Coding": check(coding: node)
        case "Narrative": check(narrative: node)
        case "Reference": checkTarget(of: node)
        case "Expression" where node["language"] == "text/fhirpath":
            for text in node.children("expression") { check(expression: text) }
        case "Identifier" where node["system"] == "urn:ietf:rfc:3986":
            if node["value"]?.contains(":") == false {
                fail(node, "In this system, the value must be an absolute URI", .value)
            }
        case "Extension" where node["url"]?.contains("|") == true:
            fail(node, "The url of an extension cannot have a version", .value)
        case "Attachment":
            guard let hash = node.json?["hash"]?.binary,
                let data = node.json?["data"]?.binary,
                !hash.elementsEqual(Insecure.SHA1.hash(data: data))
            else { return }
            fail(node, "The hash is not the SHA-1 of the data", .value)
        case "code":
            guard node.json == nil, let valueSet = BaseElement(node)?.rules?.valueSet else {
                return
            }
            fail(node, "An extension cannot replace the code from \(valueSet)", .codeInvalid)
        default: break
        }
    }

    private func check(resource node: FHIRPathNode) {
        if node.json?["_id"]?["extension"] != nil {
            fail(node, "The id of a resource cannot have extensions")
        }
        if node.defines("publisher"), let url = node["url"], !url.contains(":") || url.contains("|")
        {
            fail(node, "The url must be absolute, and without a version", .value)
        }
        for link in library.globals[node.typeName] ?? [] { check(node, againstOneOf: [link]) }
        switch node.typeName {
        case "Bundle": check(bundle: node)
        case "Observation": check(vitalSign: node)
        case "QuestionnaireResponse":
            for form in definitions(of: node) {
                AnswerCheck(self, node, form, container: node.rootResource.json).run()
            }
        case "Questionnaire": check(questionnaire: node)
        case "CodeSystem": check(codeSystem: node)
        case "ValueSet": check(valueSet: node)
        case "ConceptMap": check(conceptMap: node)
        case "StructureDefinition": check(structure: node)
        case "SearchParameter": check(searchParameter: node)
        case "OperationDefinition": check(operation: node)
        case "CapabilityStatement":
            for one in node.all("rest", "resource", "searchParam") {
                checkType(of: one, definedBy: one["definition"])
            }
        case "Measure": check(measure: node)
        case "MeasureReport": check(report: node)
        default: break
        }
    }

    /// What a resource names through `definitionLinks`.
    func definitions(of resource: FHIRPathNode) -> [JSONView] {
        guard let (member, type) = ProfileValidator.definitionLinks[resource.typeName] else {
            return []
        }
        return resource.children(member).compactMap { link in
            guard let name = link.json?.string else { return nil }
            let found = evaluator.target(of: link)?.json ?? find(type, name)
            if found?.resourceType == type { return found }
            let core = name.hasPrefix("http://hl7.org/") ? ReferenceTarget(name).typeName : nil
            if found != nil || name.hasPrefix("#") || core ?? type != type {
                fail(link, "The canonical must name a \(type)")
            } else {
                unchecked(link, "the \(type) \(name.prefix(200)) is not available")
            }
            return nil
        }
    }

    func find(_ type: String, _ name: String) -> JSONView? {
        let wanted = Canonical(name)
        let own = enclosed[wanted.url]?.first {
            $0.resourceType == type && [nil, $0["version"]?.string].contains(wanted.version)
        }
        return own ?? settings.definitions[name].flatMap { $0.resourceType == type ? $0 : nil }
            ?? library.find(type, Profile.Link(canonical: name))?.resource
    }

    /// One that the resource names. The library caches only those that profiles name.
    func valueSet(_ name: String, in container: JSONView?) -> CodeMembership {
        .of(name, in: container, terms: library.terms) { self.find($0, "\($1)") }
    }

    private func check(vitalSign node: FHIRPathNode) {
        for coding in node.all("code", "coding") {
            guard let name = coding.json.flatMap(VitalSignProfiles.name),
                let profile = library.profile(
                    Profile.Link(canonical: ProfileLibrary.corePrefix + name))
            else { continue }
            for issue in outcome(node, profile).errors { findings.add(issue) }
        }
    }

    /// The structural pass knows a target's type only from the text of the reference.
    private func checkTarget(of node: FHIRPathNode) {
        guard let target = evaluator.target(of: node) else { return }
        let ends = (node.rootResource.offset, target.rootResource.offset)
        neighbours[ends.0, default: []].append(ends.1)
        neighbours[ends.1, default: []].append(ends.0)
        if case .relative(target.typeName, _, _) = ReferenceTarget(node["reference"] ?? "") {
            return
        }
        guard
            let allowed = Self.typeName(ofReference: node).flatMap({
                $0 == target.typeName ? nil : [$0]
            })
                ?? BaseElement(node)?.rules?.targets?.sorted(),
            !allowed.contains(where: target.hasType)
        else { return }
        fail(
            node, "The target must be \(allowed.joined(separator: " or ")), not \(target.typeName)")
    }

    private func check(bundle: FHIRPathNode) {
        let paging = ["self", "first", "previous", "next", "last"]
        requireDistinct(
            "relation", in: bundle.children("link").filter { paging.contains($0["relation"] ?? "") }
        )
        let resources = bundle.all("entry", "resource")
        for resource in resources
        where resource.parent?.json?["search"]?["mode"]?.string == "outcome"
            && resource.typeName != "OperationOutcome"
        {
            fail(resource, "An entry with the search mode outcome must be an OperationOutcome")
        }
        guard let type = bundle["type"], type == "document" || type == "message" else { return }
        var (pending, reached) = (resources.prefix(1).map(\.offset), Set<Int?>())
        while let next = pending.popLast() {
            if reached.insert(next).inserted { pending += neighbours[next] ?? [] }
        }
        for resource in resources {
            if resource.parent?["fullUrl"] == nil {
                fail(resource, "An entry of a \(type) needs a fullUrl", .required)
            }
            // Style sheets, attachments and definitions are named by URLs.
            guard !reached.contains(resource.offset), resource.typeName != "Binary",
                resource["url"] == nil
            else { continue }
            fail(
                resource, "No references connect this entry with the first",
                isError: type == "document")
        }
    }

    func requireDistinct(_ name: String, in nodes: [FHIRPathNode]) {
        var seen = Set<String>()
        for node in nodes where node[name].map({ seen.insert($0).inserted }) == false {
            fail(node, "Another \(node.name) has the same \(name)", .duplicate)
        }
    }
}

/// What R4 requires of vital signs (https://hl7.org/fhir/R4/observation-vitalsigns.html).
private enum VitalSignProfiles {
    /// The LOINC code that each requires, then SNOMED CT's codes for the same measurement.
    private static let codes = [
        "vitalspanel": ["85353-1"], "resprate": ["9279-1", "86290005"],
        "heartrate": ["8867-4", "364075005"],
        "oxygensat": ["2708-6", "442476006"], "bodytemp": ["8310-5", "386725007", "276885007"],
        "bodyheight": ["8302-2", "50373000"], "headcircum": ["9843-4", "363812007"],
        "bodyweight": ["29463-7", "27113001"], "bmi": ["39156-5", "60621009"],
        "bp": ["85354-9", "75367002"],
    ]

    /// That for an Observation with this Coding, if any.
    static func name(for coding: JSONView) -> String? {
        guard [.loinc, .snomed].contains(TermSystem(rawValue: coding["system"]?.string ?? "")),
            let code = coding["code"]?.string
        else { return nil }
        return codes.first { $0.value.contains(code) }?.key
    }
}
