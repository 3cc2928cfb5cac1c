import CairnKit

/// What a profile demands of one element or slice. A slice's items obey their element's rule too.
final class ElementRule: Sendable {
    struct AllowedType: Sendable {
        let code: String
        var profiles: [Profile.Link] = []
        var targets: [Profile.Link] = []
        var aggregation: [String] = []
    }

    struct Binding: Sendable {
        let valueSet: Profile.Link
        /// Otherwise it is extensible.
        let isRequired: Bool
    }

    /// The name of the element without `[x]`, or of the slice.
    let name: String
    /// The profile's name, for messages.
    let profile: String
    let isChoice: Bool
    let min, max: Int
    let types: [AllowedType]
    let fixed, pattern, minValue, maxValue: JSONView?
    let maxLength: Int?
    let bindings: [Binding]
    let constraints: [Constraint]
    /// Of a narrative: the language sections that it needs, and how serious unsourced text is.
    let languages: [String]
    let sourceControl: String?
    let slicing: Slicing?
    let slices: [ElementRule]
    let children: [String: ElementRule]
    /// The children to check even if they are absent: required ones, and those of a differential,
    /// whose names may never have been validated.
    let expected: [ElementRule]
    /// The URL that selects a slice of extensions.
    let extensionURL: String?
    /// Why some of its rules cannot be checked.
    let gaps: [String]

    /// - Parameters:
    ///   - sliced: for a slice, the name of its element.
    ///   - general: the same element outside the enclosing slices, whose slicing it inherits.
    init(_ tree: ElementTree, profile: String, sliced: String? = nil, general: [ElementTree] = []) {
        let element = sliced ?? tree.name
        let all = [tree] + general
        func choice(_ prefix: String) -> JSONView? {
            tree.layers.compactMap { $0.element.choice(prefix)?.value }.first
        }
        self.profile = profile
        isChoice = element.hasSuffix("[x]")
        name = String(tree.name.prefix { $0 != "[" })
        min = tree["min"]?.integer ?? 0
        max = tree["max"]?.scalarText.flatMap { Int($0) } ?? .max
        fixed = choice("fixed")
        pattern = choice("pattern")
        minValue = choice("minValue")
        maxValue = choice("maxValue")
        maxLength = tree["maxLength"]?.integer
        var gaps: [String] = []
        types = Self.types(of: tree, slicing: isChoice ? sliced : nil, &gaps)
        bindings = Self.bindings(of: tree, &gaps)
        constraints = Constraint.all(in: tree)
        languages = tree.layers.flatMap { $0.element.coreExtensions("narrative-language-control") }
        sourceControl =
            tree.layers.flatMap { $0.element.coreExtensions("narrative-source-control") }.first
        // Other content references name the unconstrained element of R4.
        if tree["contentReference"]?.string?.drop(while: { $0 != "#" }).contains(":") == true {
            gaps.append("a contentReference to a slice is not supported")
        }
        self.gaps = gaps
        let slicings = all.flatMap(\.layers).compactMap { $0.element["slicing"] }
        // Only discriminators are inherited: a closed slicing does not close those within it.
        slicing = Slicing(tree["slicing"], inheriting: slicings, element: element)
        slices = tree.slices.map { slice in
            ElementRule(slice, profile: profile, sliced: element, general: all)
        }
        let rules = tree.children.map { child in
            let same = general.compactMap { $0.children.first { $0.name == child.name } }
            return ElementRule(child, profile: profile, general: same)
        }
        children = Dictionary(rules.map { ($0.name, $0) }) { _, last in last }
        let url = children["url"].flatMap { $0.fixed ?? $0.pattern }?.string
        let definition = types.first { $0.code == "Extension" }?.profiles.first
        extensionURL = url ?? definition?.url
        expected = zip(rules, tree.children).filter { $0.isRequired || $1["base"] == nil }.map(\.0)
    }

    var isRequired: Bool { min > 0 || slices.contains(where: \.isRequired) }

    /// Whether it or something below it has a fixed value or a pattern.
    var statesValue: Bool {
        fixed != nil || pattern != nil || (slices + children.values).contains(where: \.statesValue)
    }

    /// The child that names a choice by one of its types, as `valueQuantity` does `value`.
    func renamedChoice(_ name: String) -> ElementRule? {
        expected.first {
            $0.name.hasPrefix(name) && Self.code(in: $0.name, after: name.count) != nil
        }
    }

    private static func code(in name: String, after count: Int) -> String? {
        let code = String(name.dropFirst(count))
        return [code, code.prefix(1).lowercased() + code.dropFirst()].first(
            where: FHIRPathNode.isType)
    }

    /// The entry of `types` that admits an element.
    func type(of node: FHIRPathNode) -> AllowedType? {
        if let exact = types.first(where: { $0.code == node.typeName }) { return exact }
        if node.isResource { return types.first { node.hasType($0.code) } }
        // R4 fixes the type of other elements, whatever a snapshot calls it.
        return node.name == node.jsonName ? types.first : nil
    }

    private static func types(of tree: ElementTree, slicing choice: String?, _ gaps: inout [String])
        -> [AllowedType]
    {
        guard let layer = tree.layer(with: "type") else {
            // The name of a type slice says enough.
            return choice.flatMap { code(in: tree.name, after: $0.count - "[x]".count) }
                .map { [AllowedType(code: $0)] } ?? []
        }
        return layer.element.items("type").compactMap { type in
            guard let code = type["code"]?.string, !code.contains("/") else { return nil }
            func links(_ member: String) -> [Profile.Link] {
                tree.layers.map { layer in
                    layer.element.items("type").filter { $0["code"]?.string == code }
                        .flatMap { $0.strings(member) }.map(layer.link)
                }.first { !$0.isEmpty } ?? []
            }
            let isPart = type.items("_profile").contains {
                !$0.coreExtensions("elementdefinition-profile-element").isEmpty
            }
            if isPart, tree.partLayers.isEmpty {
                gaps.append("its profile-element is not available")
            }
            return AllowedType(
                code: code, profiles: isPart ? [] : links("profile"),
                targets: links("targetProfile"), aggregation: type.strings("aggregation"))
        }
    }

    /// How profiles of R4 state R5's `binding.additional`.
    private static let additionalBindingURLs = [
        "http://hl7.org/fhir/tools/StructureDefinition/additional-binding",
        "http://hl7.org/fhir/5.0/StructureDefinition/"
            + "extension-ElementDefinition.binding.additional",
    ]

    private static func bindings(of tree: ElementTree, _ gaps: inout [String]) -> [Binding] {
        guard let layer = tree.layer(with: "binding"), let binding = tree["binding"] else {
            return []
        }
        var further = binding.coreExtensions("elementdefinition-maxValueSet")
            .map { Binding(valueSet: layer.link($0), isRequired: true) }
        for added in additionalBindingURLs.flatMap({ binding.extensions($0) }) {
            func part(_ name: String) -> JSONView? {
                added.extensions(name).first?.choiceValue?.value
            }
            let purpose = part("purpose")?.string
            guard ["required", "maximum", "extensible"].contains(purpose),
                let valueSet = part("valueSet")?.string
            else { continue }
            if part("usage") != nil || part("any")?.bool == true {
                gaps.append("its binding to \(valueSet) applies only in some cases")
            } else {
                further.append(
                    Binding(valueSet: layer.link(valueSet), isRequired: purpose != "extensible"))
            }
        }
        let strength = binding["strength"]?.string
        guard strength == "required" || strength == "extensible" else { return further }
        let named = tree.layers.compactMap {
            $0.element["binding"]?["valueSet"]?.string.map($0.link)
        }
        if named.isEmpty { gaps.append("its binding names no value set") }
        return named.prefix(1).map { Binding(valueSet: $0, isRequired: strength == "required") }
            + further
    }
}
