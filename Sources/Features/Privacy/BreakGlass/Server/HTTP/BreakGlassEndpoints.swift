package import CairnKit

extension BreakGlassFeature: EndpointProvider {
    package static let endpoints = opening + reviewing

    /// Who sees the accesses. Auditors do not review them.
    static let overseers = Permissions.tracers.union([.administrator])

    private static let reviewing: [Endpoint] =
        [
            .page(
                "/emergencies", name: "emergencyList", permission: .roles(overseers), traits: [],
                summary: "Lists break-glass accesses.", problems: [404]
            ) { try await ReviewHandler($0).emergencyList() },
            .post(
                "/emergencies/{id}/note", name: "keepReviewNote",
                permission: .roles([.administrator, .privacyOfficer]),
                summary: "Keeps the reviewer's note on a break-glass access."
            ) { try await ReviewHandler($0).keepReviewNote() },
        ]
        + Endpoint.form(
            "/emergencies/{id}", name: "emergencyReview", permission: .roles(overseers),
            summary: "Shows a break-glass access, and prepares its review for signing."
        ) { try await ReviewHandler($0).emergencyReview() }

    private static let opening: [Endpoint] = [
        // Nothing opens before the service with their account has said that it is them.
        Endpoint(
            .post, "/console/account", name: "leaveToConfirm",
            permission: .roles(Permissions.treating),
            documentation: APIOperation(
                summary: "Returns the URL at which a person without a key signs in again to "
                    + "confirm break-glass access.",
                body: [("application/x-www-form-urlencoded", form)],
                answers: [(200, [(APIOperation.json, APISchema.of(SignInLocation.self))])],
                problems: [404, 413, 429, 503])
        ) { try await EmergencyHandler($0).leaveToConfirm() },
        .json(
            EmergencyList.route, name: "emergencies",
            permission: .roles(
                Permissions.treating.union([.administrator, .auditor, .privacyOfficer])),
            summary: "Break-glass accesses by this member or to its records, and the network's "
                + "yearly counts."
        ) { try EmergencyHandler($0).list() },
        Endpoint(
            GrantedAccess.route, name: "breakGlass", permission: Permissions.breakGlass,
            traits: [.ownKeyInSession],
            documentation: APIOperation(
                summary: "Grants break-glass access to a patient's records and records the event "
                    + "on the ledger. Requires the person's own key.",
                body: [("application/x-www-form-urlencoded", form)],
                answers: [(201, [(APIOperation.json, APISchema.of(GrantedAccess.self))])],
                problems: [413, 429, 503, 507])
        ) { try await EmergencyHandler($0).breakGlass() },
        .json(
            GrantedAccess.choiceRoute, name: "chooseEmergencyPatient",
            permission: .roles(Permissions.treating),
            summary: "Opens one of several patients who match the caller's break-glass access, or "
                + "reports what has arrived since.",
            problems: [404, 507]
        ) { try await EmergencyHandler($0).choose($1) },
    ]

    /// Who is wanted, and why.
    private static let form = APISchema.object([
        ("identifier", APISchema.string), ("system?", APISchema.string),
        ("name?", APISchema.string), ("birthdate?", APISchema.string),
        ("reason", APISchema.string),
        ("custodian?", APISchema.id),
    ])

    package static let schemas = [
        APISchema.component(GrantedAccess.self), APISchema.component(EmergencyList.self),
    ]

    package static func prepare(_ handlers: Handlers) {
        handlers.node.services.add(AwaitedConfirmations())
    }
}
