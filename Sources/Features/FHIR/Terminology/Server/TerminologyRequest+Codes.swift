import CairnKit

/// The operations that ask about single codes.
extension TerminologyRequest {
    private static let validationParameters = [
        "url", "code", "system", "display", "coding", "codeableConcept", "abstract",
        "displayLanguage",
    ]

    /// `ValueSet/$validate-code`.
    func validateInValueSet() async throws -> JSONObject {
        try allow(Self.validationParameters + ["valueSet", "valueSetVersion", "systemVersion"])
        let codings = try Coding.all(in: input, version: "systemVersion")
        let valueSet = try await valueSet()
        var found: [(Coding, Member)] = []
        var undecided: NodeError?
        for coding in codings {
            do {
                let members = try await Expander(library, seeking: coding).members(of: valueSet)
                guard members.count <= 1 else {
                    throw NodeError.missing(
                        "system, because several of the value set have the code")
                }
                found += members.map { (coding, $0) }
            } catch let error as NodeError where error.issues.first?.code == .notFound {
                undecided = error
            }
        }
        // Without its code system a code is not known to be invalid.
        if found.isEmpty, let undecided { throw undecided }
        return try verdict(found, otherwise: "the code is not in the value set")
    }

    /// `CodeSystem/$validate-code`.
    func validateInCodeSystem() async throws -> JSONObject {
        try allow(Self.validationParameters + ["codeSystem", "version"])
        let codings = try Coding.all(in: input, version: "version")
        let codes = codings.map(\.code)
        var named = try await codeSystem(
            inline: "codeSystem", try canonical("url", version: "version"), around: codes)
        for wanted in codings.compactMap(\.canonical) where named == nil {
            let stored = try await library.codeSystem(wanted)
            let system = try await library.imported(wanted, around: codes) ?? stored
            if codings.contains(where: { $0.system == wanted.url && system?[$0.code] != nil }) {
                named = system
            }
        }
        if named == nil { named = try await codeSystem(of: codings[0]) }
        let system = try Self.withContent(named)
        let found = codings.compactMap { coding -> (Coding, Member)? in
            guard coding.canonical.map(system.canonical.satisfies) ?? true else { return nil }
            return system[coding.code].map {
                (coding, Member(system: system.canonical.url, version: nil, concept: $0))
            }
        }
        let part = system.isComplete ? "" : "the stored part of "
        return try verdict(found, otherwise: "the code is not in \(part)the code system")
    }

    /// Valid where one of the codings that were found has no fault.
    private func verdict(_ found: [(Coding, Member)], otherwise: String) throws -> JSONObject {
        let allowsAbstract = try input.flag("abstract") ?? false
        func fault(_ coding: Coding, _ member: Member) -> String? {
            if member.concept.isAbstract, !allowsAbstract { return "the code is abstract" }
            let names = member.names.map { $0.lowercased() }
            guard let display = coding.display?.lowercased(), !names.isEmpty else { return nil }
            return names.contains(display) ? nil : "the display is not one of the code's"
        }
        let best = found.first { fault($0.0, $0.1) == nil } ?? found.first
        var message: String? = otherwise
        if let best { message = fault(best.0, best.1) }
        let display = best?.1.display(in: try input.text("displayLanguage"))
        return JSONObject.parameters([
            JSONObject.parameter("result", "valueBoolean", message == nil),
            JSONObject.parameter("message", "valueString", message),
            JSONObject.parameter("display", "valueString", display),
        ])
    }

    /// `CodeSystem/$lookup`. Without `property` it gives all that is known.
    func lookup() async throws -> JSONObject {
        try allow(
            ["code", "system", "version", "coding", "displayLanguage"], repeated: ["property"])
        let coding = try Coding.all(in: input, version: "version")[0]
        let system = try await codeSystem(of: coding)
        let concept = try Self.concept(coding, in: system)
        let wanted = try input.texts("property")
        func isWanted(_ name: String) -> Bool {
            wanted.isEmpty || wanted.contains(name) || wanted.contains("*")
        }
        let name = system.resource["name"]?.string ?? system.canonical.url
        let display = concept.display(in: try input.text("displayLanguage")) ?? concept.code
        var result = [
            JSONObject.parameter("name", "valueString", name),
            JSONObject.parameter("version", "valueString", system.canonical.version),
            JSONObject.parameter("display", "valueString", display),
        ]
        for designation in concept.designations {
            let language = designation["language"]?.string
            guard isWanted("designation") || isWanted("lang.\(language ?? "")") else { continue }
            let parts = [
                JSONObject.parameter("language", "valueCode", language),
                JSONObject.parameter("use", "valueCoding", designation["use"]),
                JSONObject.parameter("value", "valueString", designation["value"]),
            ]
            result.append(JSONObject.parameter("designation", parts: parts))
        }
        for (code, value) in Self.properties(of: concept, in: system) where isWanted(code) {
            let parts = [JSONObject.parameter("code", "valueCode", code), value]
            if value != nil { result.append(JSONObject.parameter("property", parts: parts)) }
        }
        return JSONObject.parameters(result)
    }

    private static func properties(
        of concept: Concept, in system: CodeSystem
    ) -> [(code: String, value: JSONObject?)] {
        var all: [(code: String, value: JSONObject?)] = [
            ("definition", .parameter("value", "valueString", concept.view["definition"])),
            ("inactive", .parameter("value", "valueBoolean", concept.isInactive)),
        ]
        for (code, edges) in [("parent", system.parents), ("child", system.children)] {
            for other in edges[concept.code] ?? [] {
                all.append((code, .parameter("value", "valueCode", other)))
            }
        }
        for property in concept.view.items("property") {
            guard let code = property["code"]?.string, let value = property.choiceValue,
                !["inactive", "parent", "child"].contains(code)
            else { continue }
            all.append((code, .parameter("value", value.name, value.value)))
        }
        return all
    }

    /// `CodeSystem/$subsumes`.
    func subsumes() async throws -> JSONObject {
        try allow(["codeA", "codeB", "system", "version", "codingA", "codingB"])
        let first = try Coding.all(in: input, version: "version", suffix: "A")[0]
        let second = try Coding.all(in: input, version: "version", suffix: "B")[0]
        let system = try await codeSystem(
            of: first.system == nil ? second : first, and: [first.code, second.code])
        guard second.canonical.map(system.canonical.satisfies) ?? true else {
            throw NodeError.missing("two codes of the same code system")
        }
        guard system.resource["hierarchyMeaning"]?.string ?? "is-a" == "is-a" else {
            throw NodeError.terminology(
                .notSupported, "the hierarchy of \(system.canonical) does not mean subsumption")
        }
        let codeA = try Self.concept(first, in: system).code
        let codeB = try Self.concept(second, in: system).code
        let outcome =
            switch (
                system.descendants(of: codeA).contains(codeB),
                system.descendants(of: codeB).contains(codeA)
            ) {
            case (true, true): "equivalent"
            case (true, false): "subsumes"
            case (false, true): "subsumed-by"
            case (false, false): "not-subsumed"
            }
        return JSONObject.parameters([JSONObject.parameter("outcome", "valueCode", outcome)])
    }

    private func codeSystem(of coding: Coding, and others: [String] = []) async throws -> CodeSystem
    {
        try Self.withContent(
            await codeSystem(inline: nil, coding.canonical, around: [coding.code] + others))
    }

    private static func withContent(_ system: CodeSystem?) throws -> CodeSystem {
        guard let system else { throw NodeError.missing("a system or an id in the URL") }
        guard system.hasContent else {
            throw NodeError.terminology(
                .notFound, "CodeSystem \(system.canonical) is stored without its concepts")
        }
        return system
    }

    private static func concept(_ coding: Coding, in system: CodeSystem) throws -> Concept {
        guard let concept = system[coding.code] else {
            throw NodeError(.notFound, "CodeSystem \(system.canonical) has no such code")
        }
        return concept
    }
}
