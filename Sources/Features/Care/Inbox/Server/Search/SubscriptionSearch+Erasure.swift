import CairnKit

/// Removes erased patients from a subscription's search criteria.
extension SubscriptionSearch {
    /// A parameter of a search for Patients.
    typealias Term = (name: String, value: String)

    private static let demographics: Set<Substring> = [
        "birthdate", "email", "family", "given", "name", "phone", "phonetic", "telecom",
    ]

    /// The same search without its query.
    var erased: SubscriptionSearch {
        SubscriptionSearch(type: type, topic: topic, base: base, isErased: true)
    }

    /// The search without the ids and identifiers of erased patients; `nil` if it could then match
    /// nothing. If demographics or a `_filter` single one out, the whole query goes.
    ///
    /// - Parameter isGone: whether some terms together describe erased patients alone.
    func forgetting(_ isGone: ([Term]) throws -> Bool) throws -> SubscriptionSearch? {
        var parts = [String]()
        var described = [Term]()
        var isChanged = false
        for (name, value) in try QueryString.pairs(query) {
            var kept = [String]()
            if name == "_filter" {
                described += value.matches(of: /([\w.:-]+) +(?:eq|ne|re|co|sw) +("[^"]*"|[^ )\]]+)/)
                    .compactMap { term(String($0.1), $0.2.filter { $0 != "\"" }) }
            }
            for one in value.split(separator: ",").map(String.init) {
                if name != "_filter", let term = term(name, one) {
                    if !["_id", "identifier"].contains(term.name) {
                        described.append(term)
                    } else if try isGone([term]) {
                        isChanged = true
                        continue
                    }
                }
                kept.append(one)
            }
            if kept.isEmpty, name.hasSuffix(":not") { continue }
            if kept.isEmpty { return nil }
            parts.append(name + "=" + kept.map(SearchLinks.encoded).joined(separator: ","))
        }
        let together = Dictionary(described) { "\($0),\($1)" }.map { Term($0.key, $0.value) }
        if try described.contains(where: { try isGone([$0]) })
            || together.count > 1 && isGone(together)
        {
            return erased
        }
        var rest = self
        if isChanged { rest.query = parts.joined(separator: "&") }
        return rest
    }

    /// What a parameter's value says about who the patient is.
    private func term(_ name: String, _ value: String) -> Term? {
        if let id = value.firstMatch(of: /(?:^|\/)Patient\/([^\/]+)/)?.1 { return ("_id", "\(id)") }
        let path = ([type[...]] + name.split { ".:".contains($0) })
            .filter { !["not", "exact", "contains"].contains($0) }
        let patients: Set<Substring> = ["Patient", "patient", "subject", "beneficiary", "actor"]
        guard let last = path.last else { return nil }
        if patients.contains(last) { return value.contains("/") ? nil : ("_id", value) }
        guard path.dropLast().last.map(patients.contains) == true,
            Self.demographics.contains(last) || last == "_id" || last == "identifier",
            // A range of birth dates selects an age group, not one patient.
            last != "birthdate" || value.wholeMatch(of: /(eq)?\d{4}-\d\d-\d\d/) != nil
        else { return nil }
        return (name.hasSuffix(":contains") ? "\(last):contains" : "\(last)", value)
    }
}
