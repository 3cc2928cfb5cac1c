import CairnKit
import Terminology

/// One walk of a resource along the rules of profiles. Messages quote no patient data.
final class ProfilePass {
    /// Starts the warning about an item that fails the profile of a slice.
    static let nearMiss = "Matches no slice: "

    let settings: ProfileValidator
    var library: ProfileLibrary { settings.library }
    /// The resources with a canonical URL inside `root`, by that URL.
    var enclosed: [String: [JSONView]] = [:]
    /// By entry of a Bundle, the entries that it references or is referenced by. All are offsets.
    var neighbours: [Int?: [Int?]] = [:]
    lazy var evaluator = ConstraintEvaluator(root, nowMs: settings.nowMs, checker: self)
    var findings = Findings()
    /// Why the item that is being sliced did not conform to profiles of its own type.
    var nearMisses: [Findings] = []
    let root: FHIRPathNode
    /// The ids and anchors that a `#fragment` can name, and the links that name one.
    var anchors: Set<String> = []
    var fragmentLinks: [(node: FHIRPathNode, name: String)] = []
    /// By the offset of a Bundle, and then by fullUrl, the types of its entries.
    var entryTypes: [Int?: [String: [String]]] = [:]
    private var start = ContinuousClock.now
    /// The first pass keeps one pass for each of `settings.targets` that was reached.
    private var targetPasses: [String: ProfilePass] = [:]
    private weak var first: ProfilePass?
    /// By the offset of an element.
    private var visits: [Int?: [(profile: Profile, found: Findings)]] = [:]
    private var depth = 0
    /// The limit that ended the pass.
    private var excess: Issue?

    init(_ root: FHIRPathNode, _ settings: ProfileValidator) {
        self.root = root
        self.settings = settings
    }

    var issues: [Issue] {
        if let excess { return [excess] }
        let more = Issue(.tooCostly, severity: .warning, "Further findings were left out")
        let faulty = Set(findings.errors.map(\.expression))
        let others = findings.others.filter {
            !$0.diagnostics.hasPrefix(Self.nearMiss) || !faulty.contains($0.expression)
        }
        return findings.errors + others + (findings.isTruncated ? [more] : [])
    }

    func report(
        _ code: Issue.Code, _ severity: Issue.Severity = .error, at path: String, _ text: String,
        _ rule: ElementRule
    ) {
        findings.add(Issue(code, severity: severity, at: path, "\(text) [\(rule.profile)]"))
    }

    /// Reports what breaks a rule that is not a profile's.
    func fail(
        _ node: FHIRPathNode, _ text: String, _ code: Issue.Code = .invalid, isError: Bool = true
    ) {
        findings.add(Issue(code, severity: isError ? .error : .warning, at: node.location, text))
    }

    func unchecked(_ node: FHIRPathNode, severity: Issue.Severity = .warning, _ reason: String) {
        findings.add(
            Issue(.notSupported, severity: severity, at: node.location, "Not checked: \(reason)"))
    }

    func stop(at node: FHIRPathNode, _ reason: String) {
        excess = excess ?? Issue(.tooCostly, at: node.location, "Validation stopped: \(reason)")
    }

    /// Runs a step further down, unless a limit is reached.
    func descend(at node: FHIRPathNode, levels: Int = 1, _ step: () -> Void) {
        if depth >= ValidationLimits.depthMax {
            stop(at: node, "elements and references nest more than \(depth) levels deep")
        } else if ContinuousClock.now - start >= settings.durationMax {
            stop(at: node, "it took more than \(settings.durationMax.ms / 1_000) seconds")
        }
        guard excess == nil else { return }
        depth += levels
        step()
        depth -= levels
    }

    /// What a check finds, without reporting it.
    func trial(_ check: () -> Void) -> Findings {
        let outer = (findings, nearMisses)
        defer { (findings, nearMisses) = outer }
        findings = Findings()
        check()
        return findings
    }

    // MARK: Profiles

    func outcome(_ node: FHIRPathNode, _ profile: Profile) -> Findings {
        let visited = visits[node.offset] ?? []
        if let known = visited.first(where: { $0.profile === profile }) { return known.found }
        // References may lead back here, and then add nothing.
        visits[node.offset] = visited + [(profile, Findings())]
        let found = trial {
            guard node.hasType(profile.type) else {
                let text = "The profile is for \(profile.type), not \(node.typeName)"
                return report(.invalid, at: node.location, text, profile.root)
            }
            for gap in profile.gaps { unchecked(node, "part of \(profile.name), because \(gap)") }
            check(node, profile.root, isRoot: true)
            for link in profile.imposed { descend(at: node) { check(node, againstOneOf: [link]) } }
        }
        visits[node.offset]?[visited.count].found = found
        return found
    }

    /// The findings about the target of a reference, if that is one of `settings.targets`.
    func outcome(ofTarget reference: FHIRPathNode, _ links: [Profile.Link]) -> Findings? {
        guard let name = reference["reference"], reference.rootResource.parent == nil,
            let target = settings.targets[name].flatMap({ FHIRPathNode(resource: $0) })
        else { return nil }
        let owner = first ?? self
        let pass = owner.targetPasses[name] ?? ProfilePass(target, settings)
        owner.targetPasses[name] = pass
        let outerDepth = pass.depth
        pass.first = owner
        pass.start = start
        pass.depth = depth
        defer {
            pass.depth = outerDepth
            excess = excess ?? pass.excess
        }
        return pass.trial { pass.check(pass.root, againstOneOf: links) }
    }

    /// The version of a profile that an element was already checked against.
    func applied(_ url: String, to node: FHIRPathNode) -> Profile? {
        visits[node.offset]?.first { $0.profile.canonical.url == url }?.profile
    }

    /// If it conforms to none, reports the findings of the closest.
    func check(_ node: FHIRPathNode, againstOneOf profiles: [Profile]) {
        let fitting = profiles.filter { node.hasType($0.type) }
        let outcomes = (fitting.isEmpty ? profiles : fitting).map { outcome(node, $0) }
        guard let best = outcomes.min(by: { $0.errors.count < $1.errors.count }) else { return }
        if !best.errors.isEmpty, fitting.count > 1 {
            let names = fitting.map(\.name).joined(separator: ", ")
            findings.add(Issue(.invalid, at: node.location, "Must conform to one of \(names)"))
        }
        findings.add(best)
    }

    func check(_ node: FHIRPathNode, againstOneOf links: [Profile.Link]) {
        let known = links.compactMap { library.profile($0) }
        if known.count == links.count || known.contains(where: { outcome(node, $0).errors.isEmpty })
        {
            return check(node, againstOneOf: known)
        }
        for link in links where library.profile(link) == nil {
            unchecked(node, "the profile \(link.canonical) is not available")
        }
    }

    /// - Returns: whether it declares any.
    func checkDeclaredProfiles(of resource: FHIRPathNode) -> Bool {
        let claims = resource.children("meta").flatMap { $0.children("profile") }
        for claim in claims {
            guard let url = claim.json?.string else { continue }
            if let profile = library.profile(Profile.Link(canonical: url)) {
                check(resource, againstOneOf: [profile])
            } else {
                unchecked(claim, "the profile \(url.prefix(200)) is not available")
            }
        }
        return !claims.isEmpty
    }

    // MARK: Elements

    func check(_ node: FHIRPathNode, _ rule: ElementRule, isRoot: Bool = false) {
        descend(at: node) {
            if !rule.types.isEmpty {
                guard let type = rule.type(of: node) else {
                    let allowed = rule.types.map(\.code).joined(separator: " or ")
                    let text = "The type must be \(allowed), not \(node.typeName)"
                    return report(.invalid, at: node.location, text, rule)
                }
                if !type.profiles.isEmpty { check(node, againstOneOf: type.profiles) }
                if node.typeName == "Reference" { check(reference: node, type, rule) }
            }
            for gap in rule.gaps { unchecked(node, "a rule of \(rule.profile), because \(gap)") }
            checkValue(of: node, rule)
            for binding in rule.bindings { check(node, binding, rule) }
            for constraint in rule.constraints {
                check(node, constraint, of: rule.profile, asElement: !isRoot)
            }
            if !rule.languages.isEmpty || rule.sourceControl != nil { check(narrative: node, rule) }
            if !rule.children.isEmpty { checkChildren(of: node, rule) }
        }
    }

    private func checkChildren(of node: FHIRPathNode, _ rule: ElementRule) {
        var present: [ElementRule] = []
        func visit(_ name: String, _ items: ArraySlice<FHIRPathNode>) {
            guard let child = rule.children[name] else { return }
            present.append(child)
            check(items, child, in: node)
        }
        var rest = node.children[...]
        while let first = rest.first {
            let items = rest.prefix { $0.jsonName == first.jsonName }
            rest = rest.dropFirst(items.count)
            visit(first.name, items)
            if first.jsonName != first.name { visit(first.jsonName, items) }
        }
        if node.isPrimitive { visit("value", node.json == nil ? [] : [node]) }
        for child in rule.expected where !present.contains(where: { $0 === child }) {
            if node.defines(child.name) {
                check([], child, in: node)
            } else if !rule.isChoice {
                unchecked(node, "\(rule.profile) constrains the unknown element \(child.name)")
            }
        }
    }

    private func check(
        _ items: ArraySlice<FHIRPathNode>, _ rule: ElementRule, in parent: FHIRPathNode
    ) {
        func path() -> String { "\(parent.location).\(rule.name)" }
        checkCount(items.count, of: "Element", rule, at: path)
        for item in items { check(item, rule) }
        if !rule.slices.isEmpty { checkSlices(items, rule, at: path) }
    }

    /// - Parameter undecided: items that may count too.
    func checkCount(
        _ count: Int, undecided: Int = 0, of kind: String, _ rule: ElementRule,
        at path: () -> String
    ) {
        if count + undecided < rule.min {
            let text = rule.min == 1 ? "is required" : "needs \(rule.min) items, but has \(count)"
            report(.required, at: path(), "\(kind) '\(rule.name)' \(text)", rule)
        } else if count > rule.max {
            let text = rule.max == 0 ? "is not allowed" : "has \(count) items; at most \(rule.max)"
            report(.invalid, at: path(), "\(kind) '\(rule.name)' \(text)", rule)
        }
    }
}

extension FHIRPathNode {
    /// The value of a child that is a JSON string.
    subscript(name: String) -> String? { json?[name]?.string }

    /// The descendants at a path.
    func all(_ path: String...) -> [FHIRPathNode] {
        path.reduce([self]) { nodes, name in nodes.flatMap { $0.children(name) } }
    }

    /// The descendants of an element that nests in itself, in document order.
    func nested(_ name: String) -> [FHIRPathNode] {
        children(name).flatMap { [$0] + $0.nested(name) }
    }

    var offset: Int? { (json ?? extras)?.range.lowerBound }
}
