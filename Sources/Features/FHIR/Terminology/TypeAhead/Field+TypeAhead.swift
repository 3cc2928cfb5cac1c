package import CairnKit

extension Field {
    /// This text field with suggestions, and the hidden fields by which `typeahead.js` finds it
    /// and passes on the choice. Read it with `TermStore.term(_:_:in:)`.
    package func typeAhead(_ kind: TermKind, initial term: Term? = nil) -> [Field] {
        var field = self
        field.initial = term?.display ?? initial
        return field.codeList(kind) + [
            Field("\(name).code", "", .hidden, initial: term?.token ?? "")
        ]
    }

    /// This text field as a comma-separated list, to which each chosen suggestion adds its codes.
    /// Read each with `TermStore.codes(for:_:atMost:)`.
    package func codeList(_ kind: TermKind) -> [Field] {
        [self, Field("\(name).terms", "", .hidden, initial: kind.rawValue)]
    }
}

extension TermStore {
    /// What a type-ahead field holds; `nil` if it is empty. Text that is exactly a suggestion's
    /// name takes its code, and a diagnosis code its name. Other text has none.
    ///
    /// - Throws: `FormError` if the chosen code does not belong to the text.
    package func term(_ name: String, _ kind: TermKind, in values: FormValues) throws -> Term? {
        guard let text = values[name] else { return nil }
        func isTyped(_ term: Term) -> Bool { term.display.lowercased() == text.lowercased() }
        guard let token = values["\(name).code"] else {
            let all = try matches(TermQuery(text), kind)
            // "C50" could be meant, but "T12" is a vertebra.
            if kind == .diagnosis, text.count > 3,
                let coded = all.first(where: { $0.code == text.uppercased() })
            {
                return coded
            }
            let found = all.first(where: isTyped)
            return Term(system: found?.system, code: found?.code, display: text)
        }
        var known = localTerms(of: kind).map(\.term)
        for index in indexes where token.hasPrefix(index.system.rawValue + "|") {
            let entry = try index.entry(String(token.dropFirst(index.system.rawValue.count + 1)))
            if let entry, entry.isActive, entry.kinds.contains(kind) {
                known.append(entry.term(in: index.system))
            }
        }
        guard let term = known.first(where: { $0.token == token && isTyped($0) }) else {
            throw FormError(name, "The chosen code does not match this text. Type it again.")
        }
        return term
    }
}
