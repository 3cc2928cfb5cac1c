import CairnKit

/// Narratives, beyond the well-formedness and safety that every write checks.
extension ProfilePass {
    private static let blocks: Set = [
        "p", "div", "table", "ul", "ol", "dl", "pre", "blockquote", "h1", "h2", "h3", "h4", "h5",
        "h6",
    ]
    private static let sources: Set<Substring> = [
        "boilerplate", "generated", "extension", "additional", "original",
    ]

    /// `nil` if it is malformed, which the structural pass reports.
    private func division(of node: FHIRPathNode) -> XMLTree? {
        node.json?["div"].flatMap { try? XMLTree(parsing: Array($0.utf8)) }
    }

    func check(narrative node: FHIRPathNode) {
        guard let division = division(of: node) else { return }
        var faults = Set<String>()
        var images = Set<String>()
        func visit(_ element: XMLTree, isInParagraph: Bool) {
            if element.namespace != "http://www.w3.org/1999/xhtml" {
                faults.insert("The narrative must be in the XHTML namespace")
            }
            if isInParagraph, Self.blocks.contains(element.name) {
                faults.insert("A paragraph cannot contain <\(element.name)>")
            }
            if let source = element.attributes["src"], source.hasPrefix("#") {
                images.insert(String(source.dropFirst()))
            }
            anchors.formUnion(["id", "name"].compactMap { element.attributes[$0] })
            if let link = element.attributes["href"], link != "#" {
                if link.hasPrefix("#") { fragmentLinks.append((node, String(link.dropFirst()))) }
                if link.hasPrefix("urn:") { faults.insert("A hyperlink must be a URL, not a URN") }
            }
            for child in element.children { visit(child, isInParagraph: element.name == "p") }
        }
        visit(division, isInParagraph: false)
        if !images.isEmpty,
            !images.isSubset(of: node.rootResource.children("contained").compactMap { $0["id"] })
        {
            faults.insert("An image names no contained resource")
        }
        for fault in faults.sorted() { fail(node, fault) }
    }

    /// A profile's `narrative-language-control` and `narrative-source-control`.
    func check(narrative node: FHIRPathNode, _ rule: ElementRule) {
        guard let division = division(of: node) else { return }
        let sections = division.all("div").compactMap { $0.attributes["lang"] }
        func require(_ holds: Bool, _ text: String, _ severity: Issue.Severity = .error) {
            if !holds {
                report(
                    .businessRule, severity, at: node.location, "The narrative must " + text, rule)
            }
        }
        // The first release of the extension wrote its keywords with a #.
        for code in rule.languages.map({ $0.replacing("#", with: "_") }) {
            switch code == "_resource" ? node.resource["language"] : code {
            case "_no": require(sections.isEmpty, "not have language sections")
            case "_yes", nil: require(!sections.isEmpty, "have language sections")
            case let language?:
                require(
                    sections.contains { "\($0)-".hasPrefix(language + "-") },
                    "have a section in \(language)")
            }
        }
        func isSourced(_ element: XMLTree) -> Bool {
            !Self.sources.isDisjoint(with: element.attributes["class"]?.split(separator: " ") ?? [])
                || element.content.allSatisfy {
                    switch $0 {
                    case .text(let text): text.allSatisfy(\.isWhitespace)
                    case .element(let child): isSourced(child)
                    }
                }
        }
        guard let level = rule.sourceControl else { return }
        require(
            isSourced(division), "give the source of all its text in a class",
            Issue.Severity(rawValue: level) ?? .information)
    }
}
