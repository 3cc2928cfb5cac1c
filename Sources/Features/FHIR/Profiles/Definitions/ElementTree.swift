import CairnKit

/// The ElementDefinitions of a profile and its bases, arranged by element and slice.
struct ElementTree: Sendable {
    typealias Step = (name: String, slices: [String])

    /// One profile's definition of the element.
    struct Layer: Sendable {
        let element: JSONView
        let origin: Int?
        /// The profile's canonical.
        let source: String

        func link(_ canonical: String) -> Profile.Link {
            .init(
                canonical: canonical, origin: origin,
                container: canonical.hasPrefix("#") ? source : nil)
        }
    }

    /// Of the element as the profile writes it, or of the slice.
    let name: String
    /// The most derived first.
    var layers: [Layer] = []
    /// The layers of another profile's element, from which this one takes its children and
    /// invariants.
    var partLayers: [Layer] = []
    var children: [ElementTree] = []
    var slices: [ElementTree] = []

    /// A member of the most derived definition that has it.
    subscript(member: String) -> JSONView? { layer(with: member)?.element[member] }

    func layer(with member: String) -> Layer? { layers.first { $0.element[member] != nil } }

    /// The element or slice at the end of a path.
    func descendant(_ steps: ArraySlice<Step>) -> ElementTree? {
        guard let step = steps.first else { return self }
        var found = children.first { $0.name == step.name }
        for slice in step.slices { found = found?.slices.first { $0.name == slice } }
        return found?.descendant(steps.dropFirst())
    }

    mutating func add(
        _ layer: Layer, in path: ArraySlice<String> = [], at steps: ArraySlice<Step>,
        _ find: (Profile.Link) -> Profile?
    ) {
        if let slice = path.first {
            let place = Self.place(of: slice, in: &slices)
            return slices[place].add(layer, in: path.dropFirst(), at: steps, find)
        }
        guard let step = steps.first else {
            if children.isEmpty, let part = Self.part(namedBy: layer, find) {
                children = part.children
                partLayers = part.layers
            }
            return layers.insert(layer, at: 0)
        }
        // A differential may constrain slices that the profile of the element's type defines.
        if children.isEmpty, let typed = self.layer(with: "type") {
            let types = typed.element.items("type")
            if types.count == 1, case let urls = types[0].strings("profile"), urls.count == 1,
                types[0]["_profile"] == nil
            {
                children = find(typed.link(urls[0]))?.tree.children ?? []
            }
        }
        let place = Self.place(of: step.name, in: &children)
        // In `valueQuantity:valueQuantity`, the name already selects the type.
        let isRenamed = step.slices == [step.name] && children[place]["slicing"] == nil
        children[place].add(
            layer, in: isRenamed ? [] : step.slices[...], at: steps.dropFirst(), find)
    }

    /// Follows the extension `elementdefinition-profile-element`.
    private static func part(namedBy layer: Layer, _ find: (Profile.Link) -> Profile?)
        -> ElementTree?
    {
        guard let type = layer.element["type"]?.first,
            let id = type["_profile"]?.first?.coreValue("elementdefinition-profile-element")?
                .string,
            case let urls = type.strings("profile"), urls.count == 1
        else { return nil }
        return find(layer.link(urls[0]))?.tree.descendant(Profile.steps(in: id).dropFirst())
    }

    private static func place(of name: String, in trees: inout [ElementTree]) -> Int {
        if let known = trees.lastIndex(where: { $0.name == name }) { return known }
        trees.append(ElementTree(name: name))
        return trees.count - 1
    }

    /// Whether it has more than so many elements.
    func exceeds(_ limit: Int) -> Bool {
        var pending = [self]
        var count = 0
        while count <= limit, let next = pending.popLast() {
            pending += next.children + next.slices
            count += 1
        }
        return count > limit
    }
}
