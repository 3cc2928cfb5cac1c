import CairnKit

/// Slicing (https://hl7.org/fhir/R4/profiling.html#slicing).
extension ProfilePass {
    private typealias Path = ArraySlice<Slicing.Step>

    func checkSlices(_ items: ArraySlice<FHIRPathNode>, _ rule: ElementRule, at path: () -> String)
    {
        var members = rule.slices.map { _ in ArraySlice<FHIRPathNode>() }
        var undecided = rule.slices.map { _ in 0 }
        var misses = rule.slices.map { _ in Findings() }
        var latest = 0
        var hasStray = false
        for item in items {
            var open = [Int]()
            var near = [Findings]()
            var found = rule.slices.indices.first { place in
                nearMisses = []
                let verdict = belongs(item, to: rule.slices[place], rule.slicing)
                if verdict == .unknown { open.append(place) }
                if let miss = nearMisses.first { misses[place].add(miss) }
                near += nearMisses
                return verdict == .yes
            }
            if open.isEmpty { found = found ?? rule.slices.firstIndex { $0.name == "@default" } }
            guard let found else {
                for place in open { undecided[place] += 1 }
                reportUnassigned(item, rule, open: open, near: near)
                hasStray = hasStray || open.isEmpty
                continue
            }
            if rule.slicing?.isOrdered == true && found < latest
                || hasStray && rule.slicing?.rules == "openAtEnd"
            {
                let text = "Slice '\(rule.slices[found].name)' must come earlier in the list"
                report(.invalid, at: item.location, text, rule)
            }
            latest = max(latest, found)
            members[found].append(item)
        }
        for (place, slice) in rule.slices.enumerated() {
            let count = members[place].count
            if count + undecided[place] < slice.min { findings.add(misses[place]) }
            checkCount(count, undecided: undecided[place], of: "Slice", slice, at: path)
            for item in members[place] { check(item, slice) }
            if !slice.slices.isEmpty, undecided[place] == 0 {
                checkSlices(members[place], slice, at: path)
            }
        }
    }

    private func reportUnassigned(
        _ item: FHIRPathNode, _ rule: ElementRule, open: [Int], near: [Findings]
    ) {
        let closest = near.min { $0.errors.count < $1.errors.count }
        if let place = open.first {
            unchecked(
                item,
                "slice '\(rule.slices[place].name)' of \(rule.profile), because the value set, "
                    + "definition or referenced resource that identifies it is not available")
        } else if rule.slicing?.rules == "closed" {
            let names = rule.slices.map(\.name).joined(separator: ", ")
            report(.invalid, at: item.location, "Must match one of the slices \(names)", rule)
            if let closest { findings.add(closest) }
        } else {
            // An open slicing admits it, but its author probably meant it to conform.
            for var issue in closest?.errors ?? [] {
                issue.severity = .warning
                issue.diagnostics = Self.nearMiss + issue.diagnostics
                findings.add(issue)
            }
        }
    }

    private func belongs(_ item: FHIRPathNode, to slice: ElementRule, _ slicing: Slicing?)
        -> Verdict
    {
        guard slice.name != "@default" else { return .no }
        guard let slicing else { return .unknown }
        if slicing.discriminators.isEmpty {
            return Verdict(trial { check(item, slice) }.errors.isEmpty)
        }
        var result: Verdict?
        for (kind, path) in slicing.discriminators where result != .no {
            guard let kind else { return .unknown }
            if let verdict = match([item], slice, path[...], kind) {
                result = min(result ?? .yes, verdict)
            }
        }
        return result ?? .unknown
    }

    /// Follows a discriminator's path through the elements and the rules together.
    ///
    /// - Returns: `nil` if the rule says nothing about that path.
    private func match(
        _ nodes: [FHIRPathNode], _ rule: ElementRule, _ path: Path, _ kind: Slicing.Kind
    )
        -> Verdict?
    {
        var verdict: Verdict?
        descend(at: nodes.first ?? root) {
            verdict = kind.comparesValues ? matchValue(nodes, rule, path) : nil
            verdict =
                verdict ?? follow(nodes, rule, path, kind)
                ?? match(nodes, profiles: rule.types.flatMap(\.profiles), path, kind)
        }
        return verdict
    }

    private func match(
        _ nodes: [FHIRPathNode], profiles: [Profile.Link], _ path: Path, _ kind: Slicing.Kind
    ) -> Verdict? {
        profiles.compactMap { link -> Verdict? in
            guard let profile = library.profile(link) else { return .unknown }
            let fitting = nodes.filter { $0.hasType(profile.type) }
            guard path.isEmpty, kind == .type || kind == .profile else {
                return match(fitting, profile.root, path, kind)
            }
            guard kind == .profile else { return Verdict(!fitting.isEmpty) }
            let outcomes = fitting.map { outcome($0, profile) }
            nearMisses += outcomes.filter { !$0.errors.isEmpty }
            return Verdict(outcomes.contains { $0.errors.isEmpty })
        }.max()
    }

    /// Compares with the part of the rule's fixed value or pattern that lies at the path.
    private func matchValue(_ nodes: [FHIRPathNode], _ rule: ElementRule, _ path: Path) -> Verdict?
    {
        if path == [.child("url")], let url = rule.extensionURL {
            return Verdict(nodes.contains { $0.json?["url"]?.string == url })
        }
        guard let whole = rule.fixed ?? rule.pattern else { return nil }
        var wanted = [whole]
        var found = nodes.compactMap(\.json)
        for step in path {
            guard case .child(let name) = step else { return nil }
            wanted = wanted.flatMap { $0.items(name) }
            found = found.flatMap { $0.items(name) }
        }
        return wanted.map { value in
            Verdict(found.contains { $0.matches(value, exactly: rule.fixed != nil) })
        }.min()
    }

    private func follow(
        _ nodes: [FHIRPathNode], _ rule: ElementRule, _ path: Path, _ kind: Slicing.Kind
    ) -> Verdict? {
        let rest = path.dropFirst()
        switch path.first {
        case nil: return matchEnd(nodes, rule, kind)
        case .child(let name):
            let named = rule.children[name]
            let renamed = rule.renamedChoice(name)
            // A differential may fix `valueCode` beside an inherited `value[x]`.
            let isNarrowed = named?.isChoice == true && renamed?.statesValue == true
            guard let child = isNarrowed ? renamed : named ?? renamed else { return nil }
            let items = nodes.flatMap { $0.children(child.name) }
            if child.max == 0 { return Verdict(items.isEmpty) }
            if child.name != name, kind == .type, rest.isEmpty { return Verdict(!items.isEmpty) }
            // The values may be stated in slices, as in `code.coding:loinc.code`.
            let inner = child.slices.filter { $0.min > 0 || child.isChoice && kind.comparesValues }
                .compactMap { match(items, $0, rest, kind) }
            return (child.isChoice ? inner.max() : inner.min()) ?? match(items, child, rest, kind)
        case .extension(let url):
            let items = nodes.flatMap { $0.children("extension") }
                .filter { $0.json?["url"]?.string == url }
            guard
                let slice = rule.children["extension"]?.slices.first(where: {
                    $0.extensionURL == url || $0.slices.contains { $0.extensionURL == url }
                })
            else { return nil }
            return slice.slices.filter { $0.min > 0 }.compactMap { match(items, $0, rest, kind) }
                .min()
                ?? match(items, slice, rest, kind)
        case .ofType(let type):
            let slice = rule.slices.first { $0.types.first?.code == type }
            return match(nodes.filter { $0.hasType(type) }, slice ?? rule, rest, kind)
        case .resolve:
            let targets = rule.types.flatMap(\.targets)
            guard !nodes.isEmpty else { return targets.isEmpty ? nil : .no }
            return nodes.compactMap { match(reference: $0, targets, rest, kind) }.max()
        }
    }

    private func match(
        reference: FHIRPathNode, _ targets: [Profile.Link], _ path: Path, _ kind: Slicing.Kind
    ) -> Verdict? {
        guard !targets.isEmpty else { return nil }
        if let target = evaluator.target(of: reference) {
            return match([target], profiles: targets, path, kind)
        }
        guard let type = Self.typeName(ofReference: reference) else { return .unknown }
        return links(targets, for: type).map { link -> Verdict in
            guard path.isEmpty, let profile = library.profile(link) else { return .unknown }
            return kind == .type || profile.entry == nil ? .yes : .unknown
        }.max() ?? .no
    }

    private func matchEnd(_ nodes: [FHIRPathNode], _ rule: ElementRule, _ kind: Slicing.Kind)
        -> Verdict?
    {
        switch kind {
        case .exists:
            return rule.max == 0 || rule.min > 0 ? Verdict(nodes.isEmpty == (rule.max == 0)) : nil
        case .type, .profile:
            guard !rule.types.isEmpty else { return nil }
            return nodes.map { node -> Verdict in
                guard let type = rule.type(of: node) else { return .no }
                // Many profiles leave out `resolve()`.
                if !rule.isChoice, let verdict = match(reference: node, type.targets, [], kind) {
                    return verdict
                }
                return kind == .type
                    ? .yes : match([node], profiles: type.profiles, [], kind) ?? .yes
            }.max() ?? .no
        case .value, .pattern:
            // The value may be stated element by element.
            let parts = rule.children.values.filter(\.statesValue).compactMap {
                follow(nodes, rule, [.child($0.name)], kind)
            }
            return parts.min()
                ?? rule.bindings.first(where: \.isRequired).map {
                    membership(nodes.flatMap { Self.codes(of: $0) ?? [] }, in: $0.valueSet)
                }
        }
    }
}
