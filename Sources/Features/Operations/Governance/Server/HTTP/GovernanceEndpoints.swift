package import CairnKit

extension GovernanceFeature: EndpointProvider {
    package static let endpoints = [
        orderingEndpoints, peopleEndpoints, keyEndpoints, voteEndpoints, memberEndpoints,
    ].flatMap { $0 }

    /// Who follows votes in the console. The ledger decides whose vote counts.
    static let voters = Permissions.tracers.union([.administrator])
    private static let administrators = Permissions.Rule.roles([.administrator])

    private static let peopleEndpoints: [Endpoint] =
        [
            .page(
                "/people", name: "peopleList", permission: administrators, traits: [],
                summary: "Lists the member's staff.", problems: [404]
            ) { try await PeopleHandler($0).peopleList() },
            .page(
                "/people/{id}", name: "personPage", permission: administrators, traits: [],
                summary: "A person's roles and keys.", problems: [404]
            ) { try await PeopleHandler($0).personPage() },
            .post(
                "/people/{id}/grant", name: "grantRole", permission: administrators, traits: [],
                summary: "Prepares the grant of a role for signing."
            ) { try await PeopleHandler($0).grantRole() },
            .post(
                "/people/{id}/change", name: "changePerson", permission: administrators, traits: [],
                summary: "Prepares a change to a person for signing, or creates an invitation."
            ) { try await PeopleHandler($0).changePerson() },
            .post(
                "/introduction", name: "introduceOneself", permission: .roles(Permissions.authors),
                summary: "Writes the caller's Practitioner with the name given at enrolment."
            ) { try await PeopleHandler($0).introduceOneself() },
        ]
        + Endpoint.form(
            "/people/new", name: "enrolPerson", permission: administrators, traits: [],
            summary: "Prepares the enrolment of a person for signing."
        ) { try await PeopleHandler($0).enrolPerson() }
        + Endpoint.form(
            "/people/{id}/name", name: "namePerson", permission: administrators, traits: [],
            summary: "Names a person who has no Practitioner record."
        ) { try await PeopleHandler($0).namePerson() }

    private static let keyEndpoints: [Endpoint] = [
        Endpoint(
            .post, "/key-requests", name: "requestKey", permission: .ownPeople,
            documentation: keyRequest("Asks an administrator to register a key for the caller.")
        ) { try await PeopleHandler($0).requestKey() }.translated
    ]

    private static let voteEndpoints: [Endpoint] =
        [
            .page(
                "/votes", name: "voteList", permission: .roles(voters), traits: [],
                summary: "Lists proposals in sentences.", problems: [404]
            ) { try await VoteHandler($0).voteList() },
            .post(
                "/votes/{id}", name: "vote", permission: .roles(voters), traits: [],
                summary: "Prepares a vote for signing."
            ) { try await VoteHandler($0).vote() },
        ]
        + Endpoint.form(
            "/votes/new/{motion}", name: "propose", permission: administrators, traits: [],
            summary: "Prepares a proposal for signing."
        ) { try await VoteHandler($0).propose() }

    private static let memberEndpoints: [Endpoint] =
        [
            .page(
                "/members", name: "memberList", permission: administrators, traits: [],
                summary: "Lists the members with their kinds, and the join requests.",
                problems: [404]
            ) { try await MemberHandler($0).memberList() },
            .post(
                "/members/requests/{id}/decline", name: "declineMember",
                permission: administrators, traits: [], summary: "Declines a join request."
            ) { try MemberHandler($0).decline() },
        ]
        + Endpoint.form(
            "/members/invite", name: "inviteMember", permission: administrators, traits: [],
            summary: "Invites an organisation of a kind."
        ) { try await MemberHandler($0).invite() }
        + Endpoint.form(
            "/members/requests/{id}", name: "admitMember", permission: administrators, traits: [],
            summary: "Prepares the proposal to admit a member for signing."
        ) { try await MemberHandler($0).admit() }
        + Endpoint.form(
            "/members/kind", name: "ownKind", permission: administrators, traits: [],
            summary: "Prepares the kind of a network's only member for signing."
        ) { try await MemberHandler($0).ownKind() }

    private static func keyRequest(_ summary: String) -> APIOperation {
        APIOperation(
            summary: summary,
            body: [("application/x-www-form-urlencoded", APISchema.map(APISchema.string))],
            answers: [(200, [(APIOperation.json, APISchema.of(KeyCode.self))])],
            problems: [403, 404, 413, 415])
    }
}
