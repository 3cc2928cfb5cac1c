import CairnKit
import Terminology

/// Codings, and the resources that define, select and map codes.
extension ProfilePass {
    /// The types of the properties under `http://hl7.org/fhir/concept-properties#`.
    private static let propertyTypes = [
        "inactive": "boolean", "notSelectable": "boolean", "deprecationDate": "dateTime",
        "retirementDate": "dateTime", "parent": "code", "child": "code", "status": "code",
    ]

    func check(coding node: FHIRPathNode) {
        guard let system = codeSystem(node["system"], version: node["version"], at: node) else {
            return
        }
        let names = check(node["code"], in: system, at: node)
        guard let display = node["display"], !names.isEmpty, !names.contains(display) else {
            return
        }
        func folded(_ text: String) -> String {
            text.lowercased().filter { $0.isLetter || $0.isNumber }
        }
        guard !names.map(folded).contains(folded(display)) else { return }
        // An imported release lacks former names, and any code system may lack translations.
        let language = (system.resource?["language"]?.string ?? "en").prefix(2)
        let isCertain =
            system.resource?["content"]?.string == "complete"
            && (node.rootResource["language"] ?? root["language"])?.hasPrefix(language) != false
        fail(
            node, "The display is not one of the code's; $lookup lists them", .codeInvalid,
            isError: isCertain)
    }

    private func codeSystem(_ url: String?, version: String?, at node: FHIRPathNode) -> KnownCodes?
    {
        guard let url else { return nil }
        let system = library.codeSystem(Canonical(url, version: version))
        if let base = system.resource?["supplements"]?.string {
            fail(node, "The system is a supplement; use \(base)", .codeInvalid)
        } else if system.resource == nil,
            url.hasPrefix("http://hl7.org/fhir/ValueSet/")
                || find("ValueSet", url) != nil && find("CodeSystem", url) == nil
        {
            fail(node, "The system is a value set, not a code system", .codeInvalid)
        }
        return system
    }

    /// - Returns: the code's names, where they are known.
    @discardableResult
    private func check(_ code: String?, in system: KnownCodes?, at node: FHIRPathNode) -> [String] {
        guard let code, let system else { return [] }
        do {
            switch try system.status(of: code) {
            case .defined(let names): return names
            case .undefined:
                fail(node, "The code is not in code system \(system.wanted)", .codeInvalid)
            case .unknown: break
            }
        } catch { unchecked(node, "the index of \(system.wanted) cannot be read") }
        return []
    }

    func check(codeSystem node: FHIRPathNode) {
        let concepts = node.nested("concept")
        let properties = node.children("property")
        let content = node["content"]
        if (content == "supplement") != (node["supplements"] != nil) {
            fail(node, "The element supplements and the content supplement require each other")
        }
        if content == "not-present", !concepts.isEmpty {
            fail(node, "The content is not-present, but there are concepts")
        }
        if content == "complete", let count = node.json?["count"]?.integer, count != concepts.count
        {
            fail(node, "The count is \(count), but there are \(concepts.count) concepts")
        }
        for name in ["code", "uri"] { requireDistinct(name, in: properties) }
        var types: [String?: String] = [:]
        for property in properties {
            types[property["code"]] = property["type"]
            let name = property["uri"]?.trimmingPrefix("http://hl7.org/fhir/concept-properties#")
            if let type = Self.propertyTypes[String(name ?? "")], type != property["type"] {
                fail(property, "The property with this uri has the type \(type)")
            }
        }
        let base = codeSystem(node["supplements"], version: nil, at: node)
        for concept in concepts {
            check(concept["code"], in: base, at: concept)
            for property in concept.children("property") {
                if let type = types[property["code"]] {
                    if property.children("value").first?.typeName != type {
                        fail(property, "The value must have the type \(type)")
                    }
                } else if base == nil, Self.propertyTypes[property["code"] ?? ""] == nil {
                    fail(property, "The property is not declared in CodeSystem.property")
                }
            }
        }
    }

    func check(valueSet node: FHIRPathNode) {
        for rule in node.all("compose", "include") + node.all("compose", "exclude") {
            if rule["system"]?.contains(":") == false {
                fail(rule, "The system must be an absolute URI", .value)
            }
            let system = codeSystem(rule["system"], version: rule["version"], at: rule)
            for concept in rule.children("concept") {
                check(concept["code"], in: system, at: concept)
            }
            for filter in rule.children("filter") {
                descend(at: filter) {
                    check(filter: filter, system)
                    checkParameters(of: filter)
                }
            }
        }
    }

    private func check(filter node: FHIRPathNode, _ system: KnownCodes?) {
        guard let name = node["property"], let operation = node["op"], let value = node["value"]
        else { return }
        func declared(_ kind: String) -> JSONView? {
            system?.resource?.items(kind).first { $0["code"]?.string == name }
        }
        if let allowed = declared("filter")?.strings("operator"), name != "concept",
            !allowed.isEmpty,
            !allowed.contains(operation)
        {
            fail(node, "The operator must be " + allowed.joined(separator: " or "))
        }
        guard operation != "regex" else { return }
        let type =
            operation == "exists"
            ? "boolean" : declared("property")?["type"]?.string ?? Self.propertyTypes[name]
        for one in operation.hasSuffix("in") ? value.split(separator: ",") : [value[...]] {
            let parts = one.split(separator: "#", maxSplits: 1).map(String.init)
            let number = one.trimmingPrefix(/eq|ne|[gl][te]|sa|eb|ap/)
            switch type {
            case "boolean" where Bool(String(one)) == nil, "integer" where Int(number) == nil,
                "decimal" where Double(number) == nil:
                fail(node, "The value must have the type \(type ?? "")", .value)
            case "Coding" where parts.count < 2: fail(node, "The value must be SYSTEM#CODE", .value)
            case "Coding":
                check(parts[1], in: codeSystem(parts[0], version: nil, at: node), at: node)
            case nil where name == "concept":
                check(String(one.drop { $0 == " " }), in: system, at: node)
            default: break
            }
        }
    }

    /// A filter's value may be calculated from the parameters that its value set declares.
    private func checkParameters(of filter: FHIRPathNode) {
        guard let formula = filter.json?["_value"]?.coreValue("cqf-expression") else { return }
        let url = "http://hl7.org/fhir/tools/StructureDefinition/valueset-parameter"
        let names =
            filter.resource.json?.extensions(url).flatMap { $0.values(of: "name") }.compactMap(
                \.string) ?? []
        let used = (formula["expression"]?.string ?? "").matches(of: /%`?([\w-]+)/).map {
            String($0.1)
        }
        if formula["language"]?.string != "text/fhirpath" || !used.allSatisfy(names.contains) {
            fail(filter, "The expression must be FHIRPath over the value set's parameters")
        }
    }

    func check(conceptMap node: FHIRPathNode) {
        for side in ["source", "target"] {
            let name = node.json?.choice(side)?.value.string
            let scope = name.map { valueSet($0, in: node.rootResource.json) }
            for group in node.children("group") {
                guard let url = group[side] else { continue }
                let system = library.codeSystem(Canonical(url, version: group[side + "Version"]))
                for one in side == "source" ? group.all("element") : group.all("element", "target")
                {
                    descend(at: one) {
                        check(one["code"], in: system, at: one)
                        guard let code = one["code"],
                            scope?.contains(system.wanted.url, code) == false
                        else { return }
                        fail(one, "The code must be in value set \(name ?? "")", .codeInvalid)
                    }
                }
            }
        }
    }
}
