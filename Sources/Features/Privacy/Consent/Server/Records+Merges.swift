package import CairnKit

extension Records {
    /// The people whose own Patient this is, or one that was merged with it.
    package func accounts(of patient: VersionRow) throws -> [Identifier] {
        let rows = try [patient] + index.merged(with: patient).map(\.row)
        let people = try rows.flatMap { row in try index.ask { try $0.entries(row.record) } }
            .compactMap { entry -> Identifier? in
                guard entry.parameter == "identifier",
                    case .token(Records.personSystem, let id) = entry.value
                else { return nil }
                return Identifier(hex: id)
            }
        return Set(people).sorted()
    }

    /// Of a subject and those merged with it, the ones that a person would still be, or be related
    /// to, if the merges were undone. What she signs for good is filed there.
    package func subjects(naming person: Identifier, mergedWith subject: Identifier) throws
        -> [Identifier]
    {
        let merged = try index.merged(with: subject)
        guard !merged.isEmpty else { return [subject] }
        let named = try ["Patient", GuardianMark.type]
            .flatMap { try resources($0, ofPerson: person) }
            .compactMap { try index.subject(of: $0.record) }
        let own = ([subject] + merged).filter(named.contains)
        return own.isEmpty ? [subject] : own
    }
}
