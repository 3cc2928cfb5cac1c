import CairnKit

/// A code that a caller asks about.
struct Coding {
    var system: String?
    var version: String?
    let code: String
    var display: String?

    var canonical: Canonical? { system.map { Canonical($0, version: version) } }

    /// The codes of the parameters `code`, `coding` or `codeableConcept`, of which exactly one must
    /// be given. `system`, `display` and the version parameter fill in what those leave out.
    ///
    /// - Parameter suffix: of the names, as in `codeA`.
    static func all(in input: OperationInput, version: String, suffix: String = "") throws
        -> [Coding]
    {
        let code = try input.text("code" + suffix)
        let coding = try input.structures("coding" + suffix)
        let concept = try input.structures("codeableConcept")
        var codings = code.map { [Coding(code: $0)] } ?? []
        for view in coding + concept.flatMap({ $0.items("coding") }) {
            guard let code = view["code"]?.string else { continue }
            codings.append(
                Coding(
                    system: view["system"]?.string, version: view["version"]?.string, code: code,
                    display: view["display"]?.string))
        }
        guard (code == nil ? 0 : 1) + coding.count + concept.count == 1, !codings.isEmpty else {
            throw NodeError.missing("one code: either code\(suffix), or a structure that has one")
        }
        guard codings.count <= codingsMax else {
            throw OperationInput.malformed(
                "codeableConcept", expected: "limited to \(codingsMax) codings")
        }
        return try codings.map { coding in
            Coding(
                system: try coding.system ?? input.text("system"),
                version: try coding.version ?? input.text(version), code: coding.code,
                display: try coding.display ?? input.text("display"))
        }
    }

    /// Each coding costs a pass over the value set or the maps; real concepts have a handful.
    private static let codingsMax = 32
}
