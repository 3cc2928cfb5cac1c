/// Which elements of a resource are to be shown.
package enum ElementSelection {
    /// An invalid or unmatched path, with a hint.
    package struct Problem: Error, Hashable, Sendable {
        package let message: String
        package let hint: String
    }

    /// The sorted indices of the elements that the paths select.
    ///
    /// A path is written as in FHIRPath, `dosageInstruction.text` or `MedicationRequest.status`. It
    /// selects all descendants, every item of an array without an index, and a primitive's
    /// extensions. The enclosing `resourceType`s and extension `url`s are always included.
    package static func choose(
        _ paths: [String], from elements: [ResourceElement]
    ) throws(Problem) -> [Int] {
        var shown = Set<Int>()
        for path in paths {
            let asked = try steps(path, elements)
            let found = elements.indices.filter { covers(asked, elements[$0].path.steps) }
            guard !found.isEmpty else { throw nothing(at: path, asked, elements) }
            shown.formUnion(found)
        }
        var around: Set<ArraySlice<ElementPath.Step>> = [[]]
        for element in shown {
            let steps = elements[element].path.steps
            for end in steps.indices { around.insert(steps[..<end]) }
        }
        for (number, element) in elements.enumerated()
        where isLabel(element.path) && around.contains(element.path.steps.dropLast()) {
            shown.insert(number)
        }
        return shown.sorted()
    }

    /// Whether an element is a `resourceType` or an extension's `url`.
    private static func isLabel(_ path: ElementPath) -> Bool {
        if path.steps.last == .name("resourceType") { return true }
        guard path.steps.last == .name("url") else { return false }
        let extensions: [ElementPath.Step] = [.name("extension"), .name("modifierExtension")]
        return path.steps.dropLast(2).last.map(extensions.contains) ?? false
    }

    private static func steps(
        _ path: String, _ elements: [ResourceElement]
    ) throws(Problem) -> [ElementPath.Step] {
        guard let steps = ElementPath(Array(path.utf8))?.steps else {
            throw Problem(
                message: "\(path) is not a valid element path",
                hint: "write it as dosageInstruction[0].text; the first element has number 0")
        }
        let type = elements.first { $0.path.steps == [.name("resourceType")] }
        guard steps.count > 1, case .name(let first) = steps[0],
            type?.value == Array("\"\(first)\"".utf8)
        else { return steps }
        return Array(steps.dropFirst())
    }

    /// Whether `found` is the requested path or a descendant of it.
    private static func covers(_ asked: [ElementPath.Step], _ found: [ElementPath.Step]) -> Bool {
        var rest = found[...]
        for step in asked {
            switch step {
            case .index: guard rest.first == step else { return false }
            case .name(let name):
                while case .index = rest.first { rest.removeFirst() }
                // A primitive's extensions are in the sibling `_name`.
                guard rest.first == step || rest.first == .name("_\(name)") else { return false }
            }
            rest.removeFirst()
        }
        return true
    }

    /// The error for an unmatched path, listing the names that do exist.
    private static func nothing(
        at path: String, _ asked: [ElementPath.Step], _ elements: [ResourceElement]
    ) -> Problem {
        var known = asked
        var names = Set<String>()
        while names.isEmpty, !known.isEmpty {
            known.removeLast()
            names = Set(elements.compactMap { name(after: known, $0.path.steps) })
        }
        let place = known.isEmpty ? "there is" : "\(ElementPath.text(known)) has"
        return Problem(
            message: "this resource has no \(path)",
            hint: "\(place): \(names.sorted().joined(separator: ", "))")
    }

    /// The name in `found` that follows the prefix `asked`.
    private static func name(
        after asked: [ElementPath.Step], _ found: [ElementPath.Step]
    ) -> String? {
        func names(_ steps: [ElementPath.Step]) -> [String] {
            steps.compactMap { if case .name(let name) = $0 { name } else { nil } }
        }
        let depth = names(asked).count
        guard covers(asked, found), names(found).count > depth else { return nil }
        let name = names(found)[depth]
        return name.hasPrefix("_") ? String(name.dropFirst()) : name
    }
}
