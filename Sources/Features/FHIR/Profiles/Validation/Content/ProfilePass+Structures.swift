import CairnKit

/// A StructureDefinition may only narrow its base (https://hl7.org/fhir/R4/profiling.html).
extension ProfilePass {
    private static let strengths: [String?] = ["example", "preferred", "extensible", "required"]

    func check(structure node: FHIRPathNode) {
        guard let type = node["type"], let url = node["baseDefinition"] else { return }
        let base = library.profile(Profile.Link(canonical: url))
        let isProfile = node["derivation"] == "constraint"
        if url == node["url"] { return fail(node, "A definition cannot be its own base") }
        if !FHIRPathNode.isType(type), !type.contains(":"),
            node["url"]?.hasPrefix(ProfileLibrary.corePrefix) != true
        {
            fail(node, "The type must be one of R4's, or an absolute URL")
        }
        if base == nil { unchecked(node, "the base \(url.prefix(200)) is not available") }
        if let base, node["derivation"] != nil, isProfile != (base.type == type) {
            fail(
                node,
                "The type must \(isProfile ? "be" : "differ from") that of the base, \(base.type)")
        }
        checkInheritedObligations(of: node)
        guard isProfile, FHIRPathNode.isType(type) else { return }
        var steps: [ElementTree.Step] = []
        for element in node.all("differential", "element") {
            guard let json = element.json else { continue }
            steps = Profile.steps(to: json, after: steps)
            descend(at: element) {
                check(definition: element, of: type)
                guard let inherited = base?.tree.descendant(steps.dropFirst()) else { return }
                checkNarrowing(
                    element, min: inherited["min"]?.integer ?? 0, max: inherited["max"]?.string,
                    strength: inherited["binding"]?["strength"]?.string)
                for fixed in inherited.layers.compactMap({ $0.element.choice("fixed")?.value })
                where json.choice("fixed")?.value.matches(fixed, exactly: true) == false {
                    fail(element, "The base fixes the value to \(fixed.compact)")
                }
            }
        }
    }

    /// HL7's tools moved this extension into a package of their own.
    private func checkInheritedObligations(of node: FHIRPathNode) {
        for prefix in [ProfileLibrary.corePrefix, "http://hl7.org/fhir/tools/StructureDefinition/"]
        {
            for url in node.json?.values(of: prefix + "inherit-obligations") ?? [] {
                guard let base = find("StructureDefinition", url.string ?? "")?["baseDefinition"],
                    base.string != node["baseDefinition"]
                else { continue }
                fail(node, "Obligations can only be inherited from a profile with the same base")
            }
        }
    }

    private func checkNarrowing(_ node: FHIRPathNode, min: Int, max: String?, strength: String?) {
        if node.json?["min"]?.integer ?? min < min {
            fail(node, "The min must be at least the base's, \(min)")
        }
        if let limit = max.flatMap({ Int($0) }), let own = node["max"], Int(own) ?? .max > limit {
            fail(node, "The max must be at most the base's, \(limit)")
        }
        if let own = Self.strengths.firstIndex(of: node.json?["binding"]?["strength"]?.string),
            let least = Self.strengths.firstIndex(of: strength), least > 1, own < least
        {
            fail(node, "The binding cannot be weaker than the base's, which is \(strength ?? "")")
        }
    }

    private func check(definition node: FHIRPathNode, of type: String) {
        let path = (node["path"] ?? type).split(separator: ".", omittingEmptySubsequences: false)
        guard path[0] == type else { return fail(node, "The path must start with \(type)") }
        var types = [type]
        var found = [BaseElement]()
        for name in path.dropFirst().map({ String($0.prefix { $0 != "[" }) }) {
            found = types.compactMap { BaseElement(name, of: $0) }
            guard !found.isEmpty else {
                // Accept a primitive's value, and any element of an untyped resource.
                if types == ["Resource"]
                    || name == "value" && types.contains(where: \.namesPrimitive)
                {
                    return
                }
                return fail(
                    node, "\(type) has no element \(path.dropFirst().joined(separator: "."))")
            }
            types = Set(found.flatMap(\.types)).sorted()
        }
        if path.count == 1, node.json?["slicing"] != nil {
            fail(node, "The root element cannot be sliced")
        }
        if found.count == 1, let base = found.first {
            // A slice may be absent, and so may one type of a choice.
            let suffix = types[0].prefix(1).uppercased() + types[0].dropFirst()
            let isWhole = node["sliceName"] == nil && path.last?.hasSuffix(suffix) == false
            checkNarrowing(
                node, min: isWhole && base.rules?.isRequired == true ? 1 : 0,
                max: base.isList ? nil : "1",
                strength: base.rules?.valueSet.map { _ in "required" })
            for stated in node.children("type") { check(type: stated, base) }
        }
        let stated = node.children("type").compactMap { $0["code"] }.filter(FHIRPathNode.isType)
        let allowed = stated.isEmpty ? types : stated
        for value in node.children("fixed") + node.children("pattern")
        where !Self.fits(value.typeName, allowed) {
            fail(value, "The type must be " + allowed.joined(separator: " or "))
        }
        let coded = ["Coding", "CodeableConcept", "Quantity", "string", "uri"]
        if node.json?["binding"] != nil, !allowed.contains(where: { Self.fits($0, coded) }) {
            fail(node, "Only a coded element can have a binding")
        }
        for text in node.all("constraint", "expression") { check(expression: text) }
        for text in node.all("slicing", "discriminator", "path") {
            check(expression: text, on: types)
        }
    }

    /// Tools disagree about the primitive types of elements such as `id` and `url`.
    private static func fits(_ type: String, _ allowed: [String]) -> Bool {
        allowed.contains {
            BaseElement.isType(type, kindOf: $0) || BaseElement.isType($0, kindOf: type)
        }
            || Set(allowed + [type]).isSubset(of: ["string", "uri", "id"])
    }

    private func check(type node: FHIRPathNode, _ base: BaseElement) {
        guard let code = node["code"], !code.contains(":") else { return }
        if !Self.fits(code, base.types) {
            fail(node, "The type must be " + base.types.joined(separator: " or "))
        }
        func type(_ link: FHIRPathNode) -> String? {
            link.extras == nil
                ? library.profile(Profile.Link(canonical: link.json?.string ?? ""))?.type : nil
        }
        for link in node.children("profile") {
            guard let type = type(link), !BaseElement.isType(code, kindOf: type),
                !(BaseElement.isType(code, kindOf: "Resource")
                    && BaseElement.isType(type, kindOf: code))
            else { continue }
            fail(link, "The profile is for \(type), not \(code)")
        }
        let targets = base.rules?.targets?.sorted() ?? ["Resource"]
        for link in node.children("targetProfile") where code == "Reference" {
            guard let type = type(link), FHIRPathNode.isType(type), !Self.fits(type, targets) else {
                continue
            }
            fail(link, "The target must be \(targets.joined(separator: " or ")), not \(type)")
        }
    }

    /// FHIRPath must parse, and fit one of the types if any are given.
    func check(expression node: FHIRPathNode, on types: [String] = []) {
        guard let text = node.json?.string else { return }
        let expression: FHIRPathExpression
        do { expression = try FHIRPathExpression(text) } catch {
            // Other engines have more functions.
            guard error.kind == .syntax else { return unchecked(node, "FHIRPath: \(error)") }
            return fail(node, "Invalid FHIRPath: \(error)")
        }
        var faults: [FHIRPathError] = []
        for type in types {
            do { return try expression.check(contextType: type, allowsChoiceNames: true) } catch {
                faults.append(error)
            }
        }
        if let fault = faults.first { fail(node, "Invalid FHIRPath: \(fault)") }
    }
}

extension String {
    fileprivate var namesPrimitive: Bool { first?.isLowercase == true }
}
