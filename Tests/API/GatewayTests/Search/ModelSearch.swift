import Foundation

/// A random search, and its evaluation by brute force over the resources that a caller may see.
struct ModelSearch {
    /// A parameter with its value. Given what is visible, it selects some of those resources.
    private struct Criterion {
        let text: String
        let select: (_ visible: [ModelResource]) -> (ModelResource) -> Bool
    }

    private struct Inclusion {
        let isReverse: Bool
        let iterates: Bool
        let source: String
        let parameter: String
        let target: String?
    }

    /// The parameters that put a resource into a compartment, from R4's CompartmentDefinitions.
    private static let compartments = [
        "Patient": ["subject", "asserter", "performer"], "Encounter": ["encounter"],
        "Practitioner": ["asserter", "participant", "performer", "general-practitioner"],
    ]
    private static let sortable: Set = [
        "_id", "family", "given", "name", "address-city", "gender", "status", "birthdate", "date",
        "onset-date", "probability", "value-string", "value-date",
    ]

    private let dice: Dice
    /// Where search values are taken from, including old versions and deleted resources.
    private let samples: [ModelResource]
    private var path = ""
    private var types = ModelData.types
    private var compartment: String?
    private var criteria: [Criterion] = []
    private var inclusions: [Inclusion] = []
    private var sort: [(parameter: String, isDescending: Bool)] = []
    let count: Int
    let total: String?

    var isSorted: Bool { !sort.isEmpty }

    init(_ dice: Dice, samples: [ModelResource]) {
        self.dice = dice
        self.samples = samples
        count = dice.pick([4, 9, 25, 200])
        total = dice.pick([nil, nil, "accurate", "none"])
        drawScope()
        let isOfOneType = path.hasSuffix(types[0])
        criteria = dice.several(0...(dice.chance(70) ? 1 : 2)) {
            isOfOneType
                ? criterion(on: types[0], hops: dice.pick([0, 0, 0, 1, 1, 2, 3])) : simple(types)
        }
        if path == types[0] {
            criteria.append(criterion(on: types[0], hops: dice.pick([0, 0, 1])))
        }
        let keys = parameters(of: types).filter(Self.sortable.contains)
        for key in dice.several(0...3, { dice.pick(keys) })
        where !sort.contains(where: { $0.parameter == key }) {
            sort.append((key, dice.chance(50)))
        }
        if dice.chance(30) { inclusions = dice.several(1...3) { inclusion() }.compactMap { $0 } }
    }

    /// Relative to the base URL, without percent-encoding.
    var text: String {
        var parts = criteria.map(\.text) + ["_count=\(count)"]
        if path.isEmpty, types != ModelData.types {
            parts.append("_type=" + types.joined(separator: ","))
        }
        if isSorted {
            let keys = sort.map { ($0.isDescending ? "-" : "") + $0.parameter }
            parts.append("_sort=" + keys.joined(separator: ","))
        }
        if let total { parts.append("_total=\(total)") }
        parts += inclusions.map {
            ($0.isReverse ? "_revinclude" : "_include") + ($0.iterates ? ":iterate" : "")
                + "=\($0.source):\($0.parameter)" + ($0.target.map { ":" + $0 } ?? "")
        }
        return path + "?" + parts.joined(separator: "&")
    }

    // MARK: Evaluation

    /// - Parameter visible: in the order of creation.
    func matches(among visible: [ModelResource]) -> [String] {
        let tests = criteria.map { $0.select(visible) }
        let found = visible.filter { resource in
            types.contains(resource.type) && isInCompartment(resource)
                && tests.allSatisfy { $0(resource) }
        }
        let keyed = found.map { resource in
            (resource.reference, sort.map { SortKey.of(resource[$0.parameter], $0.isDescending) })
        }
        // The sort is stable.
        return keyed.sorted { first, second in
            for (place, key) in sort.enumerated() where first.1[place] != second.1[place] {
                guard let one = first.1[place] else { return false }
                guard let other = second.1[place] else { return true }
                return key.isDescending ? other < one : one < other
            }
            return false
        }.map(\.0)
    }

    /// What comes along with the matches of one page.
    func included(with page: [String], among visible: [ModelResource]) -> Set<String> {
        let present = Set(visible.map(\.reference))
        var reached = Set(page)
        var isFirst = true
        while true {
            let before = reached
            for inclusion in inclusions where isFirst || inclusion.iterates {
                for source in visible where source.type == inclusion.source {
                    let parameters =
                        inclusion.parameter == "*"
                        ? Array(source.values.keys) : [inclusion.parameter]
                    let targets = parameters.flatMap(source.references).filter { target in
                        present.contains(target)
                            && inclusion.target.map { target.hasPrefix($0 + "/") } ?? true
                    }
                    if inclusion.isReverse {
                        if !before.isDisjoint(with: targets) { reached.insert(source.reference) }
                    } else if before.contains(source.reference) {
                        reached.formUnion(targets)
                    }
                }
            }
            if reached == before { return reached.subtracting(page) }
            isFirst = false
        }
    }

    private func isInCompartment(_ resource: ModelResource) -> Bool {
        guard let compartment else { return true }
        let type = String(compartment.prefix { $0 != "/" })
        // R4 leaves RiskAssessment out of the Encounter compartment.
        if type == "Encounter", resource.type == "RiskAssessment" { return false }
        return resource.reference == compartment
            || (Self.compartments[type] ?? []).flatMap(resource.references).contains(compartment)
    }

    // MARK: Generation

    private mutating func drawScope() {
        switch dice.number(1...10) {
        case 1:
            if dice.chance(70) {
                types = dice.pick([
                    ["Patient", "Practitioner"], ["Condition", "Observation"],
                    ["Encounter", "Observation", "RiskAssessment"],
                ])
            }
        case 2:
            let owner = dice.pick(ModelData.references(to: "Patient", "Encounter", "Practitioner"))
            let type = dice.pick(["*", "Observation", "Condition"])
            if type != "*" { types = [type] }
            compartment = owner
            path = "\(owner)/\(type)"
        default:
            path = dice.pick(ModelData.types + ["Observation", "Observation", "Patient"])
            types = [path]
        }
    }

    /// The parameters that all these types have; across all types only those of Resource.
    private func parameters(of types: [String]) -> [String] {
        let each = types.map { type in
            Set(
                samples.filter { $0.type == type }.flatMap { $0.values.filter { !$1.isEmpty }.keys }
            )
        }
        return each.reduce(each[0]) { $0.intersection($1) }
            .filter { types != ModelData.types || $0.hasPrefix("_") }.sorted()
    }

    private func simple(_ types: [String]) -> Criterion {
        let name = dice.pick(parameters(of: types))
        let values = samples.filter { types.contains($0.type) }.flatMap { $0[name] }
        let sample = dice.pick(values)
        switch sample {
        case .composite, .words: break
        default:
            guard dice.chance(12) else { break }
            let isMissing = dice.chance(50)
            return Criterion(text: "\(name):missing=\(isMissing)") { _ in
                { $0[name].isEmpty == isMissing }
            }
        }
        let modifier = dice.modifier(for: sample)
        var terms = [dice.term(near: sample, modifier: modifier)]
        let other = dice.pick(values)
        switch (sample, other) {
        case (.words, _), (.reference, .logicalReference), (.logicalReference, .reference): break
        default: if dice.chance(30) { terms.append(dice.term(near: other, modifier: modifier)) }
        }
        let text = "\(name)\(modifier)=" + terms.map(\.text).joined(separator: ",")
        return Criterion(text: text) { _ in
            { resource in
                terms.contains { resource[name].contains(where: $0.matches) }
                    != (modifier == ":not")
            }
        }
    }

    /// A criterion at the end of so many chains and reverse chains.
    private func criterion(on type: String, hops: Int) -> Criterion {
        guard hops > 0 else { return simple([type]) }
        let incoming = ModelData.types.flatMap { source in
            (ModelData.links[source] ?? []).filter { $0.targets.contains(type) }
                .map { (source: source, parameter: $0.parameter) }
        }
        if let outgoing = ModelData.links[type], incoming.isEmpty || dice.chance(55) {
            let link = dice.pick(outgoing)
            let target = dice.pick(link.targets)
            let inner = criterion(on: target, hops: hops - 1)
            let isPlain = ["partof", "organization", "service-provider"].contains(link.parameter)
            let name = link.parameter + (isPlain ? "" : ":\(target)")
            return Criterion(text: "\(name).\(inner.text)") { visible in
                let found = visible.filter { $0.type == target }.filter(inner.select(visible))
                let targets = Set(found.map(\.reference))
                return { !targets.isDisjoint(with: $0.references(link.parameter)) }
            }
        }
        let (source, parameter) = dice.pick(incoming)
        let inner = criterion(on: source, hops: hops - 1)
        return Criterion(text: "_has:\(source):\(parameter):\(inner.text)") { visible in
            let found = visible.filter { $0.type == source }.filter(inner.select(visible))
            let targets = Set(found.flatMap { $0.references(parameter) })
            return { targets.contains($0.reference) }
        }
    }

    private func inclusion() -> Inclusion? {
        let isReverse = dice.chance(50)
        let iterates = dice.chance(40)
        let fitting = ModelData.types.flatMap { source in
            (ModelData.links[source] ?? []).flatMap { link in
                link.targets.map { (source: source, parameter: link.parameter, target: $0) }
            }
        }.filter { iterates || types.contains(isReverse ? $0.target : $0.source) }
        guard !fitting.isEmpty else { return nil }
        let link = dice.pick(fitting)
        let isWild = dice.chance(15)
        return Inclusion(
            isReverse: isReverse, iterates: iterates, source: link.source,
            parameter: isWild ? "*" : link.parameter,
            target: !isWild && dice.chance(30) ? link.target : nil)
    }
}

private enum SortKey: Comparable {
    case text(String)
    case number(Decimal)

    /// The lowest of some values, or the highest for a descending sort.
    static func of(_ values: [ModelValue], _ isDescending: Bool) -> SortKey? {
        let keys = values.compactMap { value -> SortKey? in
            switch value {
            case .code(let text), .string(let text, _): .text(text.folded)
            case .date(let date):
                .number(Decimal(isDescending ? date.utc.upperBound : date.utc.lowerBound))
            case .quantity(let quantity): .number(isDescending ? quantity.high : quantity.low)
            default: nil
            }
        }
        return isDescending ? keys.max() : keys.min()
    }
}
