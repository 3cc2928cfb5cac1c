package import CairnKit

extension Consents {
    /// Whom a record of this member means in a consent: a Practitioner or their role, a CareTeam,
    /// or an Organization that says which member it is; `nil` for any other, and for a team of
    /// which the reader may not know.
    package func actor(
        _ reference: String, for reader: RecordReader
    ) throws -> ConsentDocument.Named? {
        let parts = reference.split(separator: "/").map(String.init)
        guard parts.count == 2,
            let found = try records.index.found(type: parts[0], fhirID: parts[1]),
            found.data.share == nil, !found.row.deleted
        else { return nil }
        switch found.row.type {
        case "Practitioner", "PractitionerRole":
            return try records.index.people(behind: reference).first.map { (.person, "\($0)") }
        case "CareTeam":
            guard try reader.lookup.mayName(team: found) else { return nil }
            return (.team, "\(found.row.record)")
        case "Organization":
            return try records.index.member(behind: found.row).map { (.member, "\($0)") }
        default: return nil
        }
    }

    /// Refuses people and teams of another member than the one that is meant: what is said of them
    /// would hold nowhere, and an objection would seem to.
    func requirePeople(of draft: ConsentDraft, at member: Identifier) throws {
        for whom in ([draft.provision] + draft.exceptions).compactMap(\.whom) {
            let place: Identifier?
            switch whom {
            case .person(let id):
                place = try Identifier(id).flatMap { try records.state.person($0) }
                    .flatMap { Identifier($0.member) }
            case .team(let id):
                place = try Identifier(id).flatMap { try records.state.record($0) }
                    .flatMap { Identifier($0.custodian) }
            default: continue
            }
            guard place == member else {
                throw NodeError(
                    .unprocessable, "the person or team is not at the specified member",
                    hint:
                        "specify their member as cairn directory shows it; an objection to "
                        + "another member must apply to all its staff"
                )
            }
        }
    }
}
