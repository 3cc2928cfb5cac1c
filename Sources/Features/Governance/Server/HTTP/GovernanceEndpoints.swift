import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension GovernanceFeature: EndpointProvider {
    package static let endpoints = [
        orderingEndpoints, peopleEndpoints, keyEndpoints, voteEndpoints,
    ].flatMap { $0 }

    /// Who follows votes in the console. The ledger decides whose vote counts.
    static let voters = Permissions.tracers.union([.administrator])
    private static let administrators = Permissions.Rule.roles([.administrator])

    private static let peopleEndpoints: [Endpoint] =
        [
            Endpoint(
                .get, "/people", name: "peopleList", permission: administrators, traits: [.page],
                documentation: .page("Lists the member's staff.")
            ) { try await $0.peopleList($1) },
            Endpoint(
                .get, "/people/{id}", name: "personPage", permission: administrators,
                traits: [.page], documentation: .page("A person's roles and keys.")
            ) { try await $0.personPage($1) },
            .post(
                "/people/{id}/grant", name: "grantRole", permission: administrators, traits: [],
                summary: "Prepares the grant of a role for signing."
            ) { try await $0.grantRole($1) },
            .post(
                "/people/{id}/change", name: "changePerson", permission: administrators, traits: [],
                summary: "Prepares a change to a person for signing, or creates an invitation."
            ) { try await $0.changePerson($1) },
            .post(
                "/introduction", name: "introduceOneself", permission: .roles(Permissions.authors),
                summary: "Writes the caller's Practitioner with the name given at enrolment."
            ) { try await $0.introduceOneself($1) },
        ]
        + Endpoint.form(
            "/people/new", name: "enrolPerson", permission: administrators, traits: [],
            summary: "Prepares the enrolment of a person for signing."
        ) { try await $0.enrolPerson($1) }
        + Endpoint.form(
            "/people/{id}/name", name: "namePerson", permission: administrators, traits: [],
            summary: "Names a person who has no Practitioner record."
        ) { try await $0.namePerson($1) }

    private static let keyEndpoints: [Endpoint] = [
        Endpoint(
            .post, "/key-requests", name: "requestKey", permission: .ownPeople,
            documentation: keyRequest("Asks an administrator to register a key for the caller.")
        ) { try await $0.requestKey($1) },
        Endpoint(
            .get, "/invitations/{id}", name: "invitationPage", permission: .open, traits: [.page],
            documentation: .page("The page on which an invited person creates a passkey.")
        ) { try $0.invitationPage($1) },
        // The invitation's secret is the credential.
        Endpoint(
            .post, "/invitations/{id}", name: "answerInvitation", permission: .open,
            documentation: keyRequest("Asks for a key with the secret of an invitation.")
        ) { try await $0.answerInvitation($1) },
    ]

    private static let voteEndpoints: [Endpoint] =
        [
            Endpoint(
                .get, "/votes", name: "voteList", permission: .roles(voters), traits: [.page],
                documentation: .page("Lists proposals in sentences.")
            ) { try await $0.voteList($1) },
            .post(
                "/votes/{id}", name: "vote", permission: .roles(voters), traits: [],
                summary: "Prepares a vote for signing."
            ) { try await $0.vote($1) },
        ]
        + Endpoint.form(
            "/votes/new/{motion}", name: "propose", permission: administrators, traits: [],
            summary: "Prepares a proposal for signing."
        ) { try await $0.propose($1) }

    private static func keyRequest(_ summary: String) -> APIOperation {
        APIOperation(
            summary: summary, body: [("application/x-www-form-urlencoded", APISchema.any)],
            answers: [(200, [(APIOperation.json, APISchema.object([("code", APISchema.string)]))])],
            problems: [403, 404, 413, 415])
    }
}
