import CairnKit

/// The codes behind `:in`, `:not-in`, `:above` and `:below`, from stored terminology.
struct StoredCodeSets: CodeSetSource {
    func codes(in set: CodeSet, _ reader: RecordReader) async throws -> [TokenMatch] {
        let library = TerminologyLibrary(reader)
        do {
            switch set {
            case .valueSet(let name): return try await members(of: name, library)
            case .below(let url, let code):
                let imported = try await library.imported(Canonical(url), below: [code])
                return matches(
                    url, try await codeSystem(url, imported, library).descendants(of: code))
            case .above(let url, let code):
                let imported = try await library.imported(Canonical(url), around: [code])
                return matches(
                    url, try await codeSystem(url, imported, library).ancestors(of: code))
            }
        } catch let error as NodeError where error.code == .unprocessable {
            // The terminology operations answer 422; a search that cannot be run is a 400.
            throw NodeError(.badRequest, error.message, issues: error.issues)
        }
    }

    private func members(
        of name: String, _ library: TerminologyLibrary
    ) async throws -> [TokenMatch] {
        let valueSet =
            if case .relative("ValueSet", let id, nil) = ReferenceTarget(name) {
                try await library.find("ValueSet", id: id)
            } else {
                try await library.find("ValueSet", Canonical(name))
            }
        guard let valueSet else {
            throw NodeError.terminology(.notFound, "the search names a ValueSet that is not stored")
        }
        let expander = Expander(library, listsAll: true)
        let members = try await expander.members(of: valueSet)
        guard !expander.isUnclosed else {
            throw NodeError.terminology(
                .notSupported,
                "the value set takes its codes from a CodeSystem that is stored only in part")
        }
        return members.map { .exact(system: $0.system, code: $0.concept.code) }
    }

    private func codeSystem(_ url: String, _ imported: CodeSystem?, _ library: TerminologyLibrary)
        async throws -> CodeSystem
    {
        if let imported { return imported }
        guard let system = try await library.codeSystem(Canonical(url)), system.hasContent else {
            throw NodeError.terminology(
                .notFound, ":above and :below need the code's CodeSystem, stored with its concepts")
        }
        return system
    }

    /// Sorted, so that each page of a search has the same query.
    private func matches(_ system: String, _ codes: Set<String>) -> [TokenMatch] {
        codes.sorted().map { .exact(system: system, code: $0) }
    }
}
