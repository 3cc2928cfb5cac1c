import CairnKit
import Terminology

/// A compiled StructureDefinition: what it adds to the rules of its base type.
final class Profile: Sendable {
    typealias Link = ProfileLibrary.Link

    let canonical: Canonical
    let type: String
    let root: ElementRule
    /// What derived profiles start from.
    let tree: ElementTree
    /// `nil` for a base type of R4.
    let entry: ProfileLibrary.Entry?
    /// Other profiles that its instances must conform to.
    let imposed: [Link]
    /// Why some of its rules are missing.
    let gaps: [String]

    var name: String { Self.name(of: canonical.url) }

    static func name(of url: String) -> String { String(url.split(separator: "/").last ?? "") }

    init(base type: String) {
        canonical = Canonical(ProfileLibrary.corePrefix + type)
        self.type = type
        tree = ElementTree(name: type)
        entry = nil
        imposed = []
        gaps = []
        root = ElementRule(tree, profile: type)
    }

    /// Takes the snapshot, or else lays the differential over the base profile.
    init(_ entry: ProfileLibrary.Entry, find: (Link) -> Profile?) {
        let resource = entry.resource
        self.entry = entry
        canonical = entry.canonical
        type = resource["type"]?.string ?? ""
        var tree = ElementTree(name: type)
        var gaps = [String]()
        var imposed = resource.coreExtensions("structuredefinition-imposeProfile")
            .map { Link(canonical: $0, origin: entry.origin) }
        var elements = resource["snapshot"]?.items("element") ?? []
        if elements.isEmpty {
            elements = resource["differential"]?.items("element") ?? []
            let url = resource["baseDefinition"]?.string ?? ProfileLibrary.corePrefix + type
            if let base = find(Link(canonical: url, origin: entry.origin)) {
                tree = base.tree
                gaps = base.gaps
                imposed = imposed + base.imposed
            } else {
                gaps = ["its base profile \(url) is not available"]
            }
        }
        let source = "\(entry.canonical)"
        var steps: [ElementTree.Step] = []
        for element in elements {
            steps = Self.steps(to: element, after: steps)
            guard steps.first?.name == type,
                steps.reduce(0, { $0 + 1 + $1.slices.count }) <= JSONLimits.depthMax
            else {
                gaps.append("\(element["path"]?.string ?? "a path") is not an element of \(type)")
                continue
            }
            let layer = ElementTree.Layer(element: element, origin: entry.origin, source: source)
            tree.add(layer, at: steps.dropFirst(), find)
        }
        if tree.exceeds(ValidationLimits.elementsMax) {
            tree = ElementTree(name: type)
            gaps = ["it has more than \(ValidationLimits.elementsMax) elements"]
        }
        self.tree = tree
        self.gaps = gaps
        self.imposed = imposed
        root = ElementRule(tree, profile: Self.name(of: entry.canonical.url))
    }

    static func steps(in id: String) -> [ElementTree.Step] {
        id.split(separator: ".").map { part in
            let names = part.split { $0 == ":" || $0 == "/" }.map(String.init)
            return (names.first ?? "", Array(names.dropFirst()))
        }
    }

    /// An id names the slices on its path. Without one, an element is in those of its predecessor.
    static func steps(to element: JSONView, after previous: [ElementTree.Step])
        -> [ElementTree.Step]
    {
        var steps = steps(in: element["id"]?.string ?? "")
        var path = Self.steps(in: element["path"]?.string ?? "")
        if !path.isEmpty, steps.count != path.count || steps[0].name != path[0].name {
            let shared = zip(previous, path.dropLast()).prefix { $0.name == $1.name }.count
            path.replaceSubrange(..<shared, with: previous[..<shared])
            steps = path
        }
        if let slice = element["sliceName"]?.string, !steps.isEmpty {
            steps[steps.count - 1].slices = slice.split(separator: "/").map(String.init)
        }
        return steps
    }
}

extension JSONView {
    /// The value of one of R4's own extensions.
    func coreValue(_ name: String) -> JSONView? { coreValues(name).first }

    func coreValues(_ name: String) -> [JSONView] { values(of: ProfileLibrary.corePrefix + name) }

    /// The values of the extension that stands for an element of R5.
    func laterValues(_ path: String) -> [JSONView] {
        values(of: "http://hl7.org/fhir/5.0/StructureDefinition/extension-" + path)
    }

    func values(of url: String) -> [JSONView] {
        extensions(url).compactMap { $0.choiceValue?.value }
    }

    /// The primitive values of one of R4's own extensions.
    func coreExtensions(_ name: String) -> [String] {
        coreValues(name).compactMap(\.string)
    }
}
