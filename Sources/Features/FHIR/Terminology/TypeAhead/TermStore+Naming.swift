package import CairnKit

extension TermStore: DiagnosisNamer {
    private static let starterDiagnoses = Dictionary(
        StarterTerm.all(.diagnosis).flatMap { starter in
            starter.names.map { ($0.lowercased(), starter.term) }
        }, uniquingKeysWith: { first, _ in first })

    package func name(ofCode code: String, system: String) throws -> String? {
        guard let system = TermSystem(rawValue: system) else { return nil }
        return try index(system)?.entry(code)?.display
    }

    package func concept(named name: String, system: String, code: String) throws -> JSONObject? {
        let wanted = name.lowercased()
        if let term = Self.starterDiagnoses[wanted] { return term.concept }
        let names = try ancestry(system: system, code: code).first?.names ?? []
        guard names.contains(where: { $0.lowercased() == wanted }) else { return nil }
        return Term(system: system, code: code, display: name).concept
    }
}
