package import CairnKit

/// A value set compiled for membership tests. Unlike an expansion, it decides the codes that it can
/// when some of its code systems are missing.
package struct CodeMembership: Sendable {
    /// Finds a ValueSet or CodeSystem.
    package typealias Lookup = (_ type: String, Canonical) -> JSONView?

    /// Whether a code is a member; `nil` if that is unknown. Without a system, any system counts.
    package let contains: @Sendable (_ system: String?, _ code: String) -> Bool?

    /// - Parameters:
    ///   - container: where `#id` is looked for.
    ///   - terms: asked about code systems that have no complete resource.
    package static func of(
        _ valueSet: String, in container: JSONView? = nil, terms: TermStore?, find: @escaping Lookup
    ) -> Self {
        var compiler = Compiler(terms: terms, find: find)
        return compiler.named(valueSet, in: container, depth: 0)
    }

    private static let unknown = Self { _, _ in nil }

    private var negated: Self { Self { contains($0, $1).map { !$0 } } }

    private static func union(_ parts: [Self]) -> Self {
        Self { system, code in
            let answers = parts.map { $0.contains(system, code) }
            return answers.contains(true) ? true : answers.contains(nil) ? nil : false
        }
    }

    private static func intersection(_ parts: [Self]) -> Self {
        parts.count == 1 ? parts[0] : union(parts.map(\.negated)).negated
    }

    private static func listing(_ codes: [String: Set<String>]) -> Self {
        Self { system, code in
            guard let system else { return codes.values.contains { $0.contains(code) } }
            return codes[system]?.contains(code) ?? false
        }
    }

    private struct Compiler {
        let terms: TermStore?
        let find: Lookup
        /// Bounds the work for value sets that include each other.
        var valueSetsLeft = 1_000

        mutating func named(_ name: String, in container: JSONView?, depth: Int) -> CodeMembership {
            valueSetsLeft -= 1
            guard depth < Expander.depthMax, valueSetsLeft > 0 else { return .unknown }
            let wanted = Canonical(name)
            let core =
                [nil, FHIRDefinitions.fhirVersion].contains(wanted.version)
                ? FHIRDefinitions.shared.codes(ofValueSet: wanted.url) : nil
            if let core { return .listing(core) }
            let inner = container?.items("contained").first { "#\($0["id"]?.string ?? "")" == name }
            guard
                let valueSet = try? inner ?? find("ValueSet", wanted)
                    ?? wanted.implicitValueSet(terms)
            else { return .unknown }
            let expansion = Expander.completeExpansion(of: valueSet).map { concepts in
                CodeMembership.listing(
                    Dictionary(grouping: concepts) { $0.view["system"]?.string ?? "" }
                        .mapValues { Set($0.map(\.code)) })
            }
            guard let compose = valueSet["compose"] else { return expansion ?? .unknown }
            let scope = inner == nil ? valueSet : container
            let sides = ["include", "exclude"].map { side in
                CodeMembership.union(compose.items(side).map { rule($0, in: scope, depth: depth) })
            }
            let composed = CodeMembership.intersection([sides[0], sides[1].negated])
            return CodeMembership { composed.contains($0, $1) ?? expansion?.contains($0, $1) }
        }

        private mutating func rule(_ rule: JSONView, in scope: JSONView?, depth: Int)
            -> CodeMembership
        {
            var parts = rule.strings("valueSet").map { named($0, in: scope, depth: depth + 1) }
            if let url = rule["system"]?.string {
                let test = codes(
                    of: Canonical(url, version: rule["version"]?.string), rule, in: scope)
                parts.append(CodeMembership { $0 ?? url == url ? test($1) : false })
            }
            return parts.isEmpty ? .unknown : .intersection(parts)
        }

        private func codes(of wanted: Canonical, _ rule: JSONView, in scope: JSONView?)
            -> @Sendable (String) -> Bool?
        {
            let listed = Set(rule.items("concept").compactMap { $0["code"]?.string })
            guard listed.isEmpty else { return { listed.contains($0) } }
            let filters = rule.items("filter")
            let contained = scope?.items("contained").first {
                $0.resourceType == "CodeSystem" && Canonical(of: $0).satisfies(wanted)
            }
            let system = (contained ?? find("CodeSystem", wanted)).map(CodeSystem.init)
            let selected = try? system?.codes(passing: filters)
            return { [weak terms] code in
                if let system, let selected {
                    if selected.contains(system[code]?.code ?? code) { return true }
                    if system.isComplete { return false }
                }
                guard let index = TermSystem(rawValue: wanted.url).flatMap({ terms?.index($0) }),
                    filters.allSatisfy({ ["is-a", "descendent-of"].contains($0["op"]?.string) })
                else { return nil }
                let roots = filters.compactMap { $0["value"]?.string }
                return try? index.lacksTable(for: code)
                    ? nil
                    : index.excerpt(around: roots + [code], below: [])
                        .codes(passing: filters).contains(code)
            }
        }
    }
}

extension CodeSystem {
    fileprivate func codes(passing filters: [JSONView]) throws -> Set<String> {
        let tests = try filters.map(predicate)
        return Set(concepts.filter { concept in tests.allSatisfy { $0(concept) } }.map(\.code))
    }
}
