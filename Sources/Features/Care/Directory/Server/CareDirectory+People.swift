import CairnKit

/// People and care teams, of whom a consent can name one.
extension CareDirectory {
    /// Somebody who works at a member.
    struct Colleague {
        let person: PeopleDirectory.Person
        /// Those by which they work there; none: they left.
        let roles: [String]
        /// `nil` where their member does not say it.
        let name: Name?

        /// Whether they still work there. Who logs in with a work account has no key.
        var isActive: Bool { !roles.isEmpty }
    }

    /// What a Practitioner says that somebody is called.
    struct Name {
        let text: String
        let family: String?
        let given: [String]
    }

    /// A care team that is about no patient.
    struct Team {
        let record: Identifier
        let member: Identifier
        let name: String?
        let status: String
        let people: [Identifier]
        /// Further elements, as the record has them.
        var more: [(name: String, json: ArraySlice<UInt8>)] = []
    }

    /// Somebody to choose, or a team.
    package struct Grantee: Sendable {
        /// `person:ID` or `team:ID`, and behind another colon the member, where it is another one.
        package let value: String
        package let name: String
        /// What another member is called.
        package let place: String?
    }

    /// Practitioners and teams of this member that are looked at.
    private static let recordsMax = 10_000
    /// Given names of somebody.
    private static let namesMax = 8
    /// Of a team's record: some hundred people. All teams are in memory together, so that whoever
    /// writes records could fill it.
    private static let teamBytesMax = 64 << 10

    /// Whoever holds a role at a member beside those of patients and guardians.
    ///
    /// - Parameter earlier: those who come along also without one; then they have no name, either.
    func colleagues(and earlier: Set<Identifier> = []) throws -> [Colleague] {
        let names = try names()
        let listed = try listings.others()
        let others = [Role.patient, .guardian].map(\.rawValue)
        let struck = try struck()
        let people = try PeopleDirectory(state: records.state).staff(and: earlier)
        return people.compactMap { person in
            let isIn = !struck.contains(person.member)
            let roles = isIn ? person.roles.filter { !others.contains($0) } : []
            guard !roles.isEmpty else {
                return earlier.contains(person.id)
                    ? Colleague(person: person, roles: [], name: nil) : nil
            }
            let known =
                person.member == records.committer.member
                ? names[person.id] : listed[person.member]?.names[person.id]
            return Colleague(person: person, roles: roles, name: known)
        }
    }

    /// Members that take no part any more: nothing can be given to their people and teams.
    private func struck() throws -> Set<Identifier> {
        let members = try PeerDirectory(state: records.state).members()
        return Set(members.filter { $0.until != nil }.map(\.id))
    }

    /// Everybody who was in the directory when somebody asked last.
    func earlierColleagues() -> Set<Identifier> {
        listings.times.ids(of: "Practitioner").union(listings.times.ids(of: "PractitionerRole"))
    }

    /// By person. Where several records say who somebody is, the oldest counts.
    private func names() throws -> [Identifier: Name] {
        let named = IndexClause.token(
            parameter: "identifier", anyOf: [.system(Records.personSystem)])
        let query = IndexQuery(
            type: "Practitioner", clauses: [named, CopyMark.absent],
            limit: CareDirectory.recordsMax)
        var names: [Identifier: Name] = [:]
        for found in try records.index.rows(query, in: .whole) {
            let entries = try records.index.ask { try $0.entries(found.row.record) }
            func texts(_ parameter: String) -> [String] {
                let all = entries.lazy.compactMap { entry -> String? in
                    guard entry.parameter == parameter, case .string(let text) = entry.value else {
                        return nil
                    }
                    return Listings.clipped(text)
                }
                return Array(all.prefix(CareDirectory.namesMax))
            }
            let family = texts("family").first
            let given = texts("given")
            let whole = (given + [family].compactMap { $0 }).joined(separator: " ")
            guard let text = whole.isEmpty ? texts("name").first : whole else { continue }
            for entry in entries where entry.parameter == "identifier" {
                guard case .token(let system, let code) = entry.value,
                    system == Records.personSystem, let person = Identifier(hex: code),
                    names[person] == nil
                else { continue }
                names[person] = Name(text: text, family: family, given: given)
            }
        }
        return names
    }

    /// People and active care teams for whoever picks one: this member's first, and by name.
    package func choices(atMost limit: Int) async throws -> [Grantee] {
        let places = try memberNames()
        func choice(
            _ kind: String, _ id: Identifier, _ name: String?, at member: Identifier
        ) -> Grantee? {
            guard let name else { return nil }
            let isOwn = member == records.committer.member
            return Grantee(
                value: "\(kind):\(id)" + (isOwn ? "" : ":\(member)"), name: name,
                place: isOwn ? nil : places[member] ?? "\(member)")
        }
        let people = try colleagues().filter(\.isActive).compactMap {
            choice("person", $0.person.id, $0.name?.text, at: $0.person.member)
        }
        let teams = try await teams().filter { $0.status == "active" }.compactMap {
            choice("team", $0.record, $0.name, at: $0.member)
        }
        return Array(
            (teams + people).sorted { ($0.place ?? "", $0.name) < ($1.place ?? "", $1.name) }
                .prefix(limit))
    }

    func practitioner(_ known: Colleague) -> Draft {
        let name = known.name.map {
            [JSONObject(["text": $0.text, "family": $0.family, "given": $0.given])]
        }
        return Draft(
            "Practitioner", known.person.id, Records.personSystem,
            ["active": known.isActive, "name": name])
    }

    func roles() throws -> [Draft] {
        let names = try memberNames()
        return try colleagues(and: earlierColleagues()).map { known in
            let person = known.person
            // Those of a patient are nobody's business.
            let specialties = (known.roles.isEmpty ? [] : person.vouched).map { vouched in
                // Whose word it is.
                let member = names[vouched.member] ?? "\(vouched.member)"
                return JSONObject.concept("urn:cairn:attribute", vouched.text)
                    .adding(["text": "\(vouched.text) (\(member))"])
            }
            let own = JSONObject.reference("Practitioner/\(person.id)", display: known.name?.text)
            return Draft(
                "PractitionerRole", person.id, Records.personSystem,
                [
                    "active": known.isActive, "practitioner": own,
                    "organization": organization(person.member, names),
                    "code": known.roles.map { JSONObject.concept("urn:cairn:role", $0) },
                    "specialty": specialties,
                ])
        }
    }

    /// This member's care teams and those that others list.
    func teams() async throws -> [Team] {
        try await ownTeams() + listings.others().sorted { $0.key < $1.key }.flatMap(\.value.teams)
    }

    /// Those of this member that are about no patient: a ward, a tumour board. Who treats one
    /// patient is a part of that patient's records.
    func ownTeams() async throws -> [Team] {
        // Not by a search: that would go through all the teams of patients, who have millions.
        let found = try records.index.ask {
            try $0.records(aboutNobody: "CareTeam", limit: CareDirectory.recordsMax)
        }
        let rows = try found.map { try records.index.found($0) }.filter { $0.data.share == nil }
            .map(\.row).filter { row in
                do {
                    return try records.vault.contentSize(row.locator) <= CareDirectory.teamBytesMax
                } catch is VaultError {
                    // Opening it below tells an erased team from a damaged one.
                    return true
                }
            }
        let some = Array(rows.prefix(try await records.fitting(rows, nil)))
        let now = Int64(clamping: records.clock())
        return try await records.open(some, isDecided: true).compactMap { stored in
            let team = try stored.parsed()
            // A visit has a patient.
            guard team["subject"] == nil, team["encounter"] == nil else { return nil }
            // Those who left go on standing in it.
            let references = team.items("participant").compactMap { one in
                one.period("period")?.endMs ?? .max < now ? nil : one.reference("member")?.literal
            }
            return Team(
                record: stored.row.record, member: records.committer.member,
                name: team["name"]?.string,
                // One that does not say is taken for it.
                status: team["status"]?.string ?? "active",
                people: try references.flatMap {
                    try records.index.people(behind: $0, atMs: now)
                },
                more: ["category", "period"].compactMap { name in
                    team[name].map { (name, $0.rawBytes) }
                })
        }
    }

    /// All of them, with those that are none any more. Of a member that is not heard nobody knows
    /// which these are.
    func teamsAndFormer() async throws -> [Team] {
        let heard = try struck().union(listings.others().keys).union([records.committer.member])
        let teams = try await teams()
        let former = listings.times.ids(of: "CareTeam").subtracting(teams.map(\.record))
        let ended = try former.compactMap { id -> Team? in
            guard let member = try records.state.record(id).flatMap({ Identifier($0.custodian) }),
                heard.contains(member)
            else { return nil }
            return Team(record: id, member: member, name: nil, status: "inactive", people: [])
        }
        return teams + ended
    }

    func entry(_ team: Team, _ names: [Identifier: String]) -> Draft {
        var entry = Draft(
            "CareTeam", team.record, "urn:cairn:team", ["status": team.status, "name": team.name])
        for (name, json) in team.more { entry.json.add(name, JSONValue.raw(json)) }
        let people = team.people.map { JSONObject.reference("Practitioner/\($0)") }
        entry.json.add("participant", people.map { JSONObject(["member": $0]) })
        entry.json.add("managingOrganization", [organization(team.member, names)])
        return entry
    }
}
