package import CairnKit

extension AccountsFeature: EndpointProvider {
    package static let endpoints = (chartEndpoints + accountEndpoints + inviteeEndpoints).translated

    /// Who invites patients and guardians.
    static let inviters: Set<Role> = [.practitioner, .nurse, .registrationClerk]
    /// Who may cosign a restoration in the console.
    static let staff = Set(Role.allCases).subtracting([.patient, .guardian, .supplyChainOfficer])

    private static let chartEndpoints: [Endpoint] =
        [
            .page(
                "/patients/{id}/accounts", name: "chartAccounts", permission: .roles(inviters),
                summary: "Lists who has online access to a chart."
            ) { try await AccountHandler($0).chartAccounts() },
            .post(
                "/patients/{id}/accounts", name: "endOnlineAccess", permission: .roles(inviters),
                summary: "Ends the online access of a patient or guardian."
            ) { try await AccountHandler($0).endAccess() },
        ]
        + Endpoint.form(
            "/patients/{id}/accounts/patient", name: "invitePatientAccount",
            permission: .roles(inviters),
            summary: "Invites a patient to create an account."
        ) { try await AccountHandler($0).invitePatient() }
        + Endpoint.form(
            "/patients/{id}/accounts/guardian", name: "inviteGuardian",
            permission: .roles(inviters),
            summary: "Invites a guardian to create an account."
        ) { try await AccountHandler($0).inviteGuardian() }

    private static let accountEndpoints: [Endpoint] =
        [
            .post(
                "/accounts/{id}/finish", name: "finishActivation", permission: .roles(staff),
                summary: "Completes an activation after its signature."
            ) { try await AccountHandler($0).finishActivation() },
            .post(
                "/accounts/{id}/withdraw", name: "withdrawInvitation", permission: .roles(staff),
                summary: "Withdraws an invitation."
            ) { try await AccountHandler($0).withdrawInvitation() },
            Endpoint(
                .get, "/accounts/{id}", name: "accountPage", permission: .roles(staff),
                traits: [.onRecords, .page],
                documentation: APIOperation(
                    summary: "Shows an invitation, or leads to the form for a new one.",
                    answers: [(200, [("text/html", APISchema.string)]), (303, [])],
                    problems: [404, 409, 410, 422], form: .page)
            ) { try await AccountHandler($0).accountPage() },
            Endpoint.post(
                "/accounts/{id}", name: "accountPageSubmit", permission: .roles(staff),
                summary: "Prepares an invitation's passkey for signing."
            ) { try await AccountHandler($0).accountPage() },
        ]
        + Endpoint.form(
            "/accounts/{id}/invite", name: "inviteAccount",
            permission: .roles(inviters.union([.administrator])),
            summary: "Invites a member of staff, or somebody who has lost their keys."
        ) { try await AccountHandler($0).inviteAccount() }

    private static let inviteeEndpoints: [Endpoint] = [
        .page(
            "/invitations/{id}", name: "invitationPage", permission: .open, traits: [],
            summary: "The page on which an invited person creates a passkey.", problems: [404]
        ) { try InviteeHandler($0).invitationPage() },
        // The invitation's secret is the credential.
        Endpoint(
            .post, "/invitations/{id}", name: "answerInvitation", permission: .open,
            documentation: APIOperation(
                summary: "Offers a key with the secret of an invitation, or asks for its status.",
                body: [("application/x-www-form-urlencoded", APISchema.map(APISchema.string))],
                answers: [(200, [(APIOperation.json, APISchema.of(InvitationStatus.self))])],
                problems: [403, 404, 413, 415, 422, 503])
        ) { try await InviteeHandler($0).answerInvitation() },
    ]
}
