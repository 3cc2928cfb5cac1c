import CairnKit

/// Rules that R4 states in prose and not as invariants.
struct ProseRules {
    private var issues: [Issue] = []
    /// The ids of the elements of the resource that is being checked.
    private var ids: Set<String> = []

    static func issues(of resource: JSONView) -> [Issue] {
        var rules = ProseRules()
        rules.check(resource: resource, at: resource["resourceType"]?.string ?? "")
        return Array(rules.issues.prefix(ResourceValidator.issuesMax))
    }

    private mutating func check(resource: JSONView, at path: String) {
        guard let layout = TypeLayout(resourceType: resource["resourceType"]?.string ?? "") else {
            return
        }
        let outer = ids
        defer { ids = outer }
        ids = []
        let contained = resource.items("contained").compactMap { $0["id"]?.string }
        if Set(contained).count < contained.count {
            issues.append(Issue(.invalid, at: "\(path).contained", "Contained ids must differ"))
        }
        if layout.name == "Bundle" { issues += BundleRules.issues(of: resource, at: path) }
        checkMembers(of: resource, layout, at: path)
    }

    private mutating func checkMembers(of value: JSONView, _ owner: TypeLayout, at path: String) {
        for (key, member) in value.members {
            guard let name = key.string, let element = owner.element(named: name) else { continue }
            for (index, item) in member.elementsOrSelf.enumerated() {
                guard issues.count < ResourceValidator.issuesMax else { return }
                let path = "\(path).\(name)\(element.isList ? "[\(index)]" : "")"
                guard element.type.form != .anyResource else {
                    check(resource: item, at: path)
                    continue
                }
                if let fault = Self.fault(item, type: element.type.name, in: owner) {
                    issues.append(Issue(.value, at: path, fault))
                }
                checkID(of: item, element.type, at: path)
                checkUnit(of: item, at: path)
                checkMembers(of: item, element.type, at: path)
            }
        }
    }

    /// A snapshot and its differential give their definitions the same ids.
    private mutating func checkID(of element: JSONView, _ type: TypeLayout, at path: String) {
        guard let id = element["id"]?.string, type.name != "ElementDefinition",
            !ids.insert(id).inserted
        else { return }
        issues.append(Issue(.invalid, at: path, "Another element of the resource has the same id"))
    }

    /// Only a warning, for R4's own examples have such units. A search cannot convert them.
    private mutating func checkUnit(of element: JSONView, at path: String) {
        guard element["system"]?.string == UCUM.system,
            let code = element["code"]?.string, UCUM.canonical(ExactDecimal(1), unit: code) == nil
        else { return }
        issues.append(Issue(.value, severity: .warning, at: path, "The code is not a UCUM unit"))
    }

    private static func fault(_ value: JSONView, type: String, in owner: TypeLayout) -> String? {
        func isRelative(_ name: String) -> Bool { value[name]?.string?.contains(":") == false }
        switch type {
        case "Attachment":
            guard let data = value["data"], let size = value["size"]?.numberText else { return nil }
            let digits = data.utf8.count { $0 > 0x20 && $0 != UInt8(ascii: "=") }
            return Int(size) == digits * 3 / 4 ? nil : "The size is not the length of the data"
        case "Coding" where isRelative("system"), "Identifier" where isRelative("system"):
            return "The system must be an absolute URI"
        case "Extension" where !owner.isExtension && isRelative("url"):
            return "The url must be absolute, unless the extension is part of another"
        case "Reference":
            guard let stated = value["type"]?.string, FHIRDefinitions.shared.isResourceType(stated),
                let named = value["reference"]?.string.flatMap({ ReferenceTarget($0).typeName })
            else { return nil }
            return stated == named ? nil : "The type differs from that in the reference"
        case "uri", "url", "canonical": return value.string.flatMap(fault(ofURN:))
        default: return nil
        }
    }

    private static func fault(ofURN uri: String) -> String? {
        // A canonical may go on with a version or a fragment.
        func parts(after prefix: String, by separator: Character) -> [Substring]? {
            guard uri.hasPrefix(prefix) else { return nil }
            return uri.dropFirst(prefix.count).prefix { $0 != "|" && $0 != "#" }
                .split(separator: separator, omittingEmptySubsequences: false)
        }
        if let parts = parts(after: "urn:uuid:", by: "-") {
            let isValid =
                parts.map(\.count) == [8, 4, 4, 4, 12]
                && parts.joined().allSatisfy(\.isHexDigit)
            return isValid ? nil : "Expected a UUID after urn:uuid:"
        }
        guard let parts = parts(after: "urn:oid:", by: ".") else { return nil }
        let isValid =
            parts.count > 1
            && parts.allSatisfy { !$0.isEmpty && $0.allSatisfy(\.isNumber) }
        return isValid ? nil : "Expected numbers and dots after urn:oid:"
    }
}
