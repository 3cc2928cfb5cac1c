import CairnKit

extension ProfilePass {
    /// Checks an extension against its definition, whether or not a profile mentions it.
    func check(extension node: FHIRPathNode, reportsUnknown: Bool) {
        guard let url = node.json?["url"]?.string, let host = node.parent else { return }
        // The parts of a complex extension are slices of its definition.
        guard url.utf8.contains(UInt8(ascii: ":")) else { return }
        guard let profile = applied(url, to: node) ?? library.profile(Profile.Link(canonical: url))
        else {
            let isDemanded = settings.scope == .everything && !Self.needsNoDefinition(url)
            if isDemanded, !settings.allowsUnknownExtensions {
                fail(
                    node, "Unknown extension \(url.prefix(200)): add its package or definition",
                    .notFound)
            } else if reportsUnknown || isDemanded {
                unchecked(node, "the extension \(url.prefix(200)) is not available")
            }
            return
        }
        check(node, againstOneOf: [profile])
        descend(at: node) { checkPlace(of: node, on: host, url: url, profile) }
        let parts = profile.root.children["extension"]?.slices.compactMap(\.extensionURL) ?? []
        // SMART App Launch has added parts to R4's definition of its extension.
        guard settings.scope == .everything, profile.gaps.isEmpty, !parts.isEmpty,
            !url.hasSuffix("/oauth-uris")
        else { return }
        for part in node.children("extension") {
            guard let name = part["url"], !name.contains(":"), !parts.contains(name) else {
                continue
            }
            fail(part, "The parts of this extension are " + parts.joined(separator: ", "))
        }
    }

    /// Only HL7's extensions of 2019 are built in. Examples, DICOM's and Synthea's have no package.
    private static let lenientDomains = [
        ".hl7.org", ".example", ".example.org", ".example.com", ".acme.com", ".nema.org",
        ".synthetichealth.github.io",
    ]

    private static func needsNoDefinition(_ url: String) -> Bool {
        let host = "." + (url.split(separator: "/").dropFirst().first ?? "")
        return url.hasPrefix("urn:cairn:") || lenientDomains.contains(where: host.hasSuffix)
    }

    private func checkPlace(
        of node: FHIRPathNode, on host: FHIRPathNode, url: String, _ profile: Profile
    ) {
        guard let entry = profile.entry else { return }
        let rule = profile.root
        if rule.max < .max,
            host.children(node.name).count(where: { $0.json?["url"]?.string == url }) > rule.max
        {
            let text = "The extension is repeated; at most \(rule.max)"
            report(.invalid, at: "\(host.location).\(node.name)", text, rule)
        }
        let place = profile.tree["isModifier"]?.bool == true ? "modifierExtension" : "extension"
        if node.name != place {
            report(.invalid, at: node.location, "The extension belongs in '\(place)'", rule)
        }
        let contexts = entry.resource.items("context")
        switch contexts.map({ admits($0, host, isTrusted: entry.origin != nil) }).max() ?? .yes {
        case .yes: break
        case .unknown: unchecked(node, "the FHIRPath context of the extension \(url)")
        case .no:
            let places = contexts.compactMap { $0["expression"]?.string }.joined(separator: ", ")
            // HL7 has widened the contexts of many of R4's extensions since, but not on names.
            let isFirm = settings.scope == .everything && places.hasPrefix("HumanName.")
            let isCore = url.hasPrefix(ProfileLibrary.corePrefix) && !isFirm
            let text = "The extension is only allowed on \(places)"
            report(.invalid, isCore ? .warning : .error, at: node.location, text, rule)
        }
        for text in entry.resource.strings("contextInvariant") {
            let human = "The extension requires \(text)"
            check(host, Constraint("context", human, text, origin: entry.origin), of: rule.profile)
        }
    }

    private func admits(_ context: JSONView, _ host: FHIRPathNode, isTrusted: Bool) -> Verdict {
        let text = context["expression"]?.string ?? ""
        switch context["type"]?.string {
        case "element":
            let path = text.split(separator: "#").last ?? ""
            let names = path.split(separator: ".").map { String($0.prefix { !":[".contains($0) }) }
            // Extensions that are shared with R5 name its abstract types.
            if ["CanonicalResource", "MetadataResource"].contains(text) {
                return Verdict(host.isResource && host.defines("publisher"))
            }
            return Verdict(text == "Element" || Self.isAt(names[...], host))
        case "extension":
            return Verdict([host, host.parent].contains { $0?.json?["url"]?.string == text })
        default:
            let found = try? evaluator.values(
                FHIRPathExpression(text), on: host.resource, isTrusted: isTrusted)
            return Verdict(found?.contains { $0.node?.offset == host.offset })
        }
    }

    /// Whether an element is at a path that starts with a type, such as `HumanName.family`.
    private static func isAt(_ path: ArraySlice<String>, _ node: FHIRPathNode) -> Bool {
        if node.hasType(path.joined(separator: ".")) { return true }
        guard let parent = node.parent, [node.name, node.jsonName].contains(path.last) else {
            return false
        }
        return isAt(path.dropLast(), parent)
    }
}
