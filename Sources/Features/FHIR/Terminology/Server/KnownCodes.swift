package import CairnKit

/// What a node knows of a code system: its resource, an imported release, or the form of its codes.
package struct KnownCodes: Sendable {
    /// The answer for one code.
    package enum Status {
        /// With its display and designations.
        case defined(names: [String])
        case undefined, unknown
    }

    /// The system and version that were asked for.
    package let wanted: Canonical
    private let system: CodeSystem?
    private let terms: TermStore?

    package init(_ wanted: Canonical, resource: JSONView?, terms: TermStore?) {
        self.wanted = wanted
        system = resource.map(CodeSystem.init)
        self.terms = terms
    }

    /// Its CodeSystem.
    package var resource: JSONView? { system?.resource }

    /// Throws if an index cannot be read.
    package func status(of code: String) throws -> Status {
        if let system, system.isComplete, !system.concepts.isEmpty {
            if let concept = system[code] { return .defined(names: concept.names) }
            return system.resource["compositional"]?.bool == true ? .unknown : .undefined
        }
        guard let kind = TermSystem(rawValue: wanted.url) else { return .unknown }
        let index = try terms?.index(kind).flatMap { try $0.isVersion(wanted.version) ? $0 : nil }
        if let entry = try index?.entry(code) {
            return .defined(names: entry.names + entry.fullNames)
        }
        switch kind {
        case .loinc where LOINC.prefix(of: code) == nil: return .undefined
        case .loinc where LOINC.prefix(of: code) == "" && !CheckDigit.passesLuhn(code):
            return .undefined
        case .snomed:
            let isExpression = code.contains(where: ":+|".contains)
            guard (6...18).contains(code.utf8.count), code.utf8.allSatisfy(Words.isDigit) else {
                return isExpression ? .unknown : .undefined
            }
            guard CheckDigit.passesVerhoeff(code) else { return .undefined }
            // This partition holds the concepts of extensions, which may be another country's.
            if code.dropLast().hasSuffix("10") { return .unknown }
        default: break
        }
        return try index?.lacksTable(for: code) == false ? .undefined : .unknown
    }
}
