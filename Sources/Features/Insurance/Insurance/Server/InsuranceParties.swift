import CairnKit
import FoundationEssentials
import InsuranceContract

/// Identifies the insurers, officers and callers who may act on a claim or policy.
struct InsuranceParties: InsurancePart {
    let insurance: InsuranceService

    func name(of member: Identifier?) throws -> String {
        try member.flatMap(state.member)?.description_p.name ?? "an unknown member"
    }

    private func officersByMember() throws -> [Identifier: [Identifier]] {
        let changes = people.changes
        if let known = insurance.officers.withLock({ $0 }), known.changes == changes {
            return known.byMember
        }
        let all = try people.staff(and: []).filter { $0.knownRoles.contains(.insurerOfficer) }
        let byMember = Dictionary(grouping: all, by: \.member).mapValues { $0.map(\.id) }
        insurance.officers.withLock { $0 = (changes, byMember) }
        return byMember
    }

    /// The members that have an insurer officer, by name, unless a vote gave them another kind.
    func insurers() throws -> [InsurerView] {
        try officersByMember().keys.compactMap { id in
            guard let found = try state.member(id), !found.isStruck else { return nil }
            let kind = try state.overlay.kind(of: id) ?? .unspecified
            guard kind == .insurer || kind == .unspecified else { return nil }
            return InsurerView(id: id, name: found.description_p.name)
        }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    }

    /// The first of these names or ids that is an insurer's. Case and punctuation do not count.
    func insurer(named names: [String], hint: String? = nil) throws -> InsurerView {
        func plain(_ name: String) -> String {
            name.lowercased().filter { $0.isLetter || $0.isNumber }
        }
        let all = try insurers()
        for name in names.map(plain) where !name.isEmpty {
            if let named = all.first(where: { "\($0.id)" == name }) { return named }
            let named = all.filter { plain($0.name) == name }
            if named.count == 1 { return named[0] }
        }
        guard !all.isEmpty else {
            throw NodeError(
                .unprocessable, "no member of this network is an insurer",
                hint: "invite one under Members; it needs a person with the role insurer-officer")
        }
        throw NodeError(
            .unprocessable,
            "the insurer is not one of this network's: "
                + all.map { "\($0.name) (\($0.id))" }.joined(separator: ", "),
            hint: hint ?? "use one of these names or ids")
    }

    /// The officer responsible for a step that the node takes: `preferred` while they hold the
    /// role, else another officer.
    func responsibleOfficer(_ preferred: Data) throws -> Caller {
        let all = try officersByMember()[member] ?? []
        guard let officer = all.first(where: { $0 == Identifier(preferred) }) ?? all.first else {
            throw NodeError(
                .unavailable, "\(try name(of: member)) has no insurer officer",
                hint: "its administrator must grant somebody the role insurer-officer")
        }
        return Caller(
            person: officer, member: member, roles: [.insurerOfficer], tier: .bearer, key: nil,
            evidence: .zero)
    }

    /// A reader with the access of whoever submitted a claim or requested a policy, or of a
    /// colleague if that person has left.
    func reader(for entry: WireInsuranceEntry) throws -> RecordReader {
        func isAuthor(_ person: PeopleDirectory.Person) -> Bool {
            person.member == member && !person.knownRoles.isDisjoint(with: Permissions.authors)
        }
        var person = try Identifier(entry.person).flatMap(people.person)
        if person.map(isAuthor) != true {
            person = try people.staff(and: []).first(where: isAuthor)
        }
        guard let person, let reader = try access.listener(person.id, .hpaymt) else {
            throw NodeError(
                .unavailable, "this member has nobody who may write records",
                hint: "its administrator must grant somebody a role such as registration-clerk")
        }
        return reader
    }

    func isOfficer(_ reader: RecordReader) -> Bool { holds([.insurerOfficer], reader) }

    func isStaff(_ reader: RecordReader) -> Bool { holds(Permissions.authors, reader) }

    private func holds(_ roles: Set<Role>, _ reader: RecordReader) -> Bool {
        let caller = reader.request.caller
        return caller.member == member && !roles.isDisjoint(with: caller.roles)
            && access.hold(on: caller.person) == nil
    }

    func requireOfficer(_ reader: RecordReader) throws {
        guard isOfficer(reader) else {
            throw NodeError(.forbidden, "this needs the role insurer-officer at the insurer")
        }
    }

    func requireStaff(_ reader: RecordReader) throws {
        guard isStaff(reader) else {
            throw NodeError(.forbidden, "this needs a role that can write records at this member")
        }
    }
}
