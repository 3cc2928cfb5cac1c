import CairnKit

/// The directory's people and care teams, any of which a consent can name.
extension CareDirectory {
    /// Somebody who works at a member.
    struct Colleague {
        let person: PeopleDirectory.Person
        /// The person's staff roles at that member; empty if the person has left.
        let roles: [String]
        /// `nil` if the person's member does not publish the name.
        let name: Name?

        /// Whether the person still works there. Someone who logs in with a work account has no
        /// key.
        var isActive: Bool { !roles.isEmpty }
    }

    /// A person's name, taken from their Practitioner resource.
    struct Name {
        let text: String
        let family: String?
        let given: [String]
    }

    /// A care team that is not tied to a patient.
    struct Team {
        let record: Identifier
        let member: Identifier
        let name: String?
        let status: String
        let people: [Identifier]
        /// Further elements, as the record has them.
        var more: [(name: String, json: ArraySlice<UInt8>)] = []
    }

    /// A person or care team that a user can choose as a grantee.
    package struct Grantee: Sendable {
        /// `person:ID` or `team:ID`, followed by `:MEMBER` if the grantee belongs to another
        /// member.
        package let value: String
        package let name: String
        /// The name of the grantee's member; `nil` for this member.
        package let place: String?
    }

    /// The limit on one person's given names.
    private static let namesMax = 8
    /// A team's category or period that is larger stays in its record. All teams are in memory
    /// together, so without a limit anyone who writes records could exhaust memory.
    private static let elementBytesMax = 64 << 10

    /// Everyone who holds a role other than patient or guardian at a member.
    ///
    /// - Parameter earlier: people to include even if they hold no such role. They then have no
    ///   name.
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

    /// Members that have been removed. Their people and teams cannot be granted anything.
    private func struck() throws -> Set<Identifier> {
        let members = try PeerDirectory(state: records.state).members()
        return Set(members.filter { $0.until != nil }.map(\.id))
    }

    /// Everyone who was in the directory as of the last query.
    func earlierColleagues() -> Set<Identifier> {
        listings.times.ids(of: "Practitioner").union(listings.times.ids(of: "PractitionerRole"))
    }

    /// Names by person. If several Practitioners name the same person, the oldest record is used.
    private func names() throws -> [Identifier: Name] {
        let named = IndexClause.token(
            parameter: "identifier", anyOf: [.system(Records.personSystem)])
        let query = IndexQuery(
            type: "Practitioner", clauses: [named, CopyMark.absent], limit: .max)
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

    /// The people and active care teams that a user can choose: this member's first, sorted by
    /// name.
    package func choices(atMost limit: Int = .max) async throws -> [Grantee] {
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
            // The attributes of someone without a staff role, such as a patient, stay private.
            let specialties = (known.roles.isEmpty ? [] : person.vouched).map { vouched in
                // The member that vouches for the attribute.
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

    /// This member's care teams that have no patient, such as a ward or a tumour board. A team that
    /// treats one patient is part of that patient's records.
    func ownTeams() async throws -> [Team] {
        // A search would scan all patients' care teams, of which there can be millions.
        let found = try records.index.ask { try $0.records(aboutNobody: "CareTeam", limit: .max) }
        let rows = try found.map { try records.index.found($0) }.filter { $0.data.share == nil }
            .map(\.row)
        var teams = [Team]()
        // One at a time, because a record can be much larger than what is kept of it.
        for row in rows {
            let opened = try await records.open([row], for: .bookkeeping, isDecided: true)
            teams += try opened.compactMap { try ownTeam($0) }
        }
        return teams
    }

    /// `nil` for a patient's team.
    private func ownTeam(_ stored: StoredVersion) throws -> Team? {
        let team = try stored.parsed()
        // A team that names an encounter belongs to a patient, too.
        guard team["subject"] == nil, team["encounter"] == nil else { return nil }
        let now = Int64(clamping: records.clock())
        // People who have left stay in `participant`, so skip those whose period has ended.
        let references = team.items("participant").compactMap { one in
            one.period("period")?.endMs ?? .max < now ? nil : one.reference("member")?.literal
        }
        var more: [(name: String, json: ArraySlice<UInt8>)] = []
        for name in ["category", "period"] {
            guard let json = team[name]?.rawBytes, json.count <= CareDirectory.elementBytesMax
            else { continue }
            // A slice would keep the whole record in memory.
            more.append((name, Array(json)[...]))
        }
        let name = team["name"]?.string
        return Team(
            record: stored.row.record, member: records.committer.member,
            name: name.map(Listings.clipped),
            // A team without a status counts as active.
            status: team["status"]?.string ?? "active",
            people: try references.flatMap { try records.index.people(behind: $0, atMs: now) },
            more: more)
    }

    /// All care teams, including former ones as inactive. A member's former teams are unknown while
    /// no listing has been received from it.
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
