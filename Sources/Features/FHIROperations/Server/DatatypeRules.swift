import FHIR

/// Rules for datatypes that R4 states in prose and not as invariants.
enum DatatypeRules {
    static func issues(of resource: JSONView) -> [Issue] {
        var issues: [Issue] = []
        check(resource, nil, at: resource["resourceType"]?.string ?? "", &issues)
        return issues
    }

    /// - Parameter layout: `nil` for a resource, which names its type itself.
    private static func check(
        _ value: JSONView, _ layout: TypeLayout?, at path: String, _ issues: inout [Issue]
    ) {
        guard issues.count < ResourceValidator.issuesMax,
            let layout = layout ?? TypeLayout(resourceType: value["resourceType"]?.string ?? "")
        else { return }
        if let fault = fault(value, type: layout.name) {
            issues.append(Issue(.value, at: path, fault))
        }
        for (key, member) in value.members {
            guard let name = key.string, let element = layout.element(named: name) else { continue }
            let type = element.type.form == .anyResource ? nil : element.type
            for (index, item) in member.elementsOrSelf.enumerated() where item.kind == .object {
                check(
                    item, type, at: "\(path).\(name)\(element.isList ? "[\(index)]" : "")", &issues)
            }
        }
    }

    private static func fault(_ value: JSONView, type: String) -> String? {
        if type == "Attachment", let data = value["data"], let size = value["size"]?.numberText {
            let digits = data.utf8.count { $0 > 0x20 && $0 != UInt8(ascii: "=") }
            return Int(size) == digits * 3 / 4 ? nil : "The size is not the length of the data"
        }
        if type == "Coding", let system = value["system"]?.string, !system.contains(":") {
            return "The system of a Coding must be an absolute URI"
        }
        return nil
    }
}
