import CairnKit

extension ProfilePass {
    /// Checks the target's type, and its profile if the target is at hand.
    func check(reference node: FHIRPathNode, _ type: ElementRule.AllowedType, _ rule: ElementRule) {
        let target = evaluator.target(of: node)
        if !type.aggregation.isEmpty, let text = node.json?["reference"]?.string {
            let modes =
                text.hasPrefix("#") ? ["contained"] : ["referenced", target.map { _ in "bundled" }]
            if !type.aggregation.contains(where: { modes.contains($0) }) {
                let text = "The target must be " + type.aggregation.joined(separator: " or ")
                report(.invalid, at: node.location, text, rule)
            }
        }
        guard !type.targets.isEmpty else { return }
        let name = target?.typeName ?? Self.typeName(ofReference: node)
        let fitting = links(type.targets, for: name)
        if let name, fitting.isEmpty {
            let allowed = Set(type.targets.compactMap { library.profile($0)?.type }).sorted()
            let text = "The target must be \(allowed.joined(separator: " or ")), not \(name)"
            report(.invalid, at: node.location, text, rule)
        } else if let target {
            check(target, againstOneOf: fitting)
        } else if fitting.allSatisfy({ library.profile($0) == nil }) {
            unchecked(node, "the profile \(fitting[0].canonical) is not available")
        } else if let found = outcome(ofTarget: node, fitting) {
            if let fault = found.errors.last {
                fail(node, "In the target, \(fault.expression ?? ""): \(fault.diagnostics)")
            } else if found.others.contains(where: { $0.code == .notSupported }) {
                unchecked(node, severity: .information, "some rules for referenced resources")
            }
        } else if fitting.contains(where: { library.profile($0)?.entry != nil }) {
            unchecked(
                node, severity: .information,
                "the profiles of referenced resources outside this one")
        }
    }

    static func typeName(ofReference node: FHIRPathNode) -> String? {
        node.json?["reference"]?.string.flatMap { ReferenceTarget($0).typeName }
            ?? node.json?["type"]?.string.flatMap { FHIRPathNode.isType($0) ? $0 : nil }
    }

    /// The profiles that a resource of this type might conform to.
    func links(_ links: [Profile.Link], for type: String?) -> [Profile.Link] {
        guard let type else { return links }
        return links.filter {
            let own = library.profile($0)?.type ?? type
            return own == type || own == "Resource" || own == "DomainResource"
        }
    }
}
