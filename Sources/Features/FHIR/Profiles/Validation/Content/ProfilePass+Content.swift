import CairnKit
import Terminology

/// The rules that apply by a resource's or element's type, without any profile.
extension ProfilePass {
    static func hasContentRules(_ node: FHIRPathNode) -> Bool {
        !node.isPrimitive || node.json == nil || node.name == "id" || node.hasType("uri")
    }

    func checkContent(_ nodes: [FHIRPathNode]) {
        let resources = nodes.filter(\.isResource)
        enclosed = Dictionary(grouping: resources.compactMap(\.json).filter { $0["url"] != nil }) {
            Canonical(of: $0).url
        }
        for node in resources {
            guard let url = node.parent?["fullUrl"] else { continue }
            // HL7's publisher gives each entry of a Bundle this anchor.
            anchors.insert("\(node.typeName)_\(node["id"] ?? "")")
            entryTypes[node.parent?.parent?.offset, default: [:]][url, default: []].append(
                node.typeName)
        }
        for node in nodes where !node.isResource { descend(at: node) { check(element: node) } }
        for node in resources { descend(at: node) { check(resource: node) } }
        for (node, name) in fragmentLinks where !anchors.contains(name) {
            fail(node, "A #fragment names no id or anchor in the resource", .notFound)
        }
    }

    private func check(element node: FHIRPathNode) {
        if node.name == "id", let id = node.json?.string { anchors.insert(id) }
        switch node.typeName {
        case "uri", "url", "canonical": check(uri: node)
        case "Signature": check(signature: node)
        case "Coding": check(coding: node)
        case "Narrative": check(narrative: node)
        case "Reference":
            checkStatedType(of: node)
            checkTarget(of: node)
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
            // The code of another FHIR release has no other place.
            let isConverted = node.children("extension").contains {
                $0["url"]?.starts(with: #/http://hl7\.org/fhir/\d\.\d//#) == true
                    && $0["valueCode"] != nil
            }
            fail(
                node, "An extension cannot replace the code from \(valueSet)", .codeInvalid,
                isError: !isConverted)
        default: break
        }
    }

    private func check(resource node: FHIRPathNode) {
        if node.json?["_id"]?["extension"] != nil {
            fail(node, "The id of a resource cannot have extensions")
        }
        if node.defines("publisher"), let url = node["url"], !url.contains(":") || url.contains("|")
        {
            // R4 itself publishes some tables of HL7 v2 with a version in their url.
            fail(
                node, "The url must be absolute, and without a version", .value,
                isError: !url.contains(":"))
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

    /// A JWS that encloses the Bundle shows a later change without any key.
    private func check(signature node: FHIRPathNode) {
        guard let data = node.json?["data"]?.binary else { return }
        unchecked(node, severity: .information, "whether the signature is authentic")
        let parts = String(decoding: data, as: UTF8.self).split(separator: ".")
        // These canonical forms leave out parts of the entries.
        let isPartial = ["#data", "#static", "#narrative"].contains {
            node["targetFormat"]?.contains($0) == true
        }
        guard !isPartial, parts.count == 3, let payload = Base64.decodeURL(String(parts[1])),
            let signed = try? JSONDocument(parsing: payload).root["entry"],
            node.parent?.typeName == "Bundle",
            node.parent?.json?["entry"]?.matches(signed, exactly: true) != true
        else { return }
        fail(node, "The entries differ from those that were signed")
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

    func requireDistinct(_ name: String, in nodes: [FHIRPathNode]) {
        var seen = Set<String>()
        for node in nodes where node[name].map({ seen.insert($0).inserted }) == false {
            fail(node, "Another \(node.name) has the same \(name)", .duplicate)
        }
    }
}
