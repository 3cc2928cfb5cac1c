extension [FHIRValue] {
    private static let words: Set = ["na", "n/a", "ni", "none", "null", "unk", "unknown"]

    /// A patient's identifiers without what clerks type for an unknown one, which strangers share.
    package var withoutPlaceholders: [FHIRValue] {
        filter { identifier in
            let text = identifier["value"]?.text?.lowercased() ?? ""
            let value = text.filter { $0 != "-" && $0 != " " }
            // A hospital may well give out the number 111111.
            let isNational =
                ["SS", "SSN", "NI", "NH", "SB"].contains(identifier.at("type.coding.code")?.text)
                || text.split(separator: "-").map(\.count) == [3, 2, 4]
                || ["ssn", "ssa", "2.16.840.1.113883.4.1"].contains {
                    identifier["system"]?.text?.lowercased().hasSuffix($0) == true
                }
            let isFiller = Set(value).count == 1 || value.hasPrefix("xxx") || value.contains("*")
            return
                !(Self.words.contains(value) || count > 1 && value.allSatisfy { $0 == "0" }
                || isNational && isFiller)
        }
    }
}

extension Draft {
    /// A Patient with only its real identifiers.
    package var withoutPlaceholders: Draft {
        var draft = self
        draft.elements["identifier"] = .list(ownIdentifiers.withoutPlaceholders)
        return draft
    }
}
