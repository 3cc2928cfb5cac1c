package import CairnKit

extension PortalFeature: EndpointProvider {
    /// The handlers find only the caller's own accounts, and the requests that concern them.
    private static let anyRole = Permissions.Rule.roles(Set(Role.allCases))

    package static let endpoints: [Endpoint] = accountEndpoints + requestEndpoints

    private static let accountEndpoints: [Endpoint] = [
        .page(
            "/patients/{id}/sharing", name: "patientSharing", permission: anyRole,
            summary: "One's consents and objections at all members.", problems: [404, 410]
        ) { try await PortalHandler($0).sharingPage() }.translatedForPatients,
        .page(
            "/patients/{id}/access-log", name: "patientAccessLog", permission: anyRole,
            summary: "Who accessed one's records at all members.", problems: [404, 410]
        ) { try await PortalHandler($0).accessLogPage() }.translatedForPatients,
        Endpoint(
            .get, "/patients/{id}/download", name: "patientDownload", permission: anyRole,
            traits: [.page, .onRecords],
            documentation: .one(
                "One's whole record from all connected members, as a FHIR Bundle to save.",
                "application/fhir+json", APISchema.named("Resource"), problems: [404, 410, 413],
                form: .page)
        ) { try await PortalHandler($0).download() },
        .json(
            AccountList.route, name: "portalAccounts", permission: anyRole, traits: [.onRecords],
            summary: "The Patients whom the caller is or is guardian of, with their connected "
                + "members."
        ) { try PortalHandler($0).listAccounts() },
        .json(
            SignedInvitation.route, name: "acceptInvitation", permission: anyRole,
            traits: [.onRecords],
            summary:
                "Accepts another member's invitation, or asks how far it has got. `invitation` "
                + "is SHA-256 of `cairn/v1/portal-invitation`, a zero byte, that member's id and "
                + "the code's 20 lowercase digits; `stamp` is the caller's Stamp on it, in hex.",
            problems: [404, 410, 422, 503]
        ) { try await PortalHandler($0).accept($1) }.translatedForPatients,
        Endpoint(
            SigningTask.connecting, name: "prepareConnection", permission: anyRole,
            traits: [.onRecords],
            documentation: APIOperation(
                summary: "Has another member prepare the consents that connect its records of a "
                    + "patient. The body is empty once its invitation was accepted. Otherwise it "
                    + "is a Stamp by the caller's key there on SHA-256 of "
                    + "`cairn/v1/portal-connect`, a zero byte, that member's id and the "
                    + "caller's id.",
                query: [member], body: [(Response.protobuf, APISchema.binary)],
                answers: [(201, [(APIOperation.json, APISchema.of(SigningTask.self))])],
                problems: [404, 410, 413, 422, 503])
        ) { try await PortalHandler($0).prepareConnection() }.translatedForPatients,
        Endpoint(
            .post, "/api/v1/portal/{id}/consents", name: "prepareRemoteConsent",
            permission: anyRole, traits: [.onRecords],
            documentation: APIOperation(
                summary:
                    "Has a connected member store the terms of a FHIR Consent for its records.",
                query: [
                    .init(
                        name: "connection", summary: "The connection's id.",
                        schema: APISchema.digest, isRequired: true)
                ], body: [(APIOperation.json, APISchema.named("Resource"))],
                answers: [(201, [(APIOperation.json, APISchema.of(SigningTask.self))])],
                problems: [404, 410, 413, 422, 503])
        ) { try await PortalHandler($0).prepareRemoteConsent() },
        Endpoint(
            .post, "/api/v1/portal/transactions", name: "relayConsent", permission: anyRole,
            traits: [.onRecords],
            documentation: APIOperation(
                summary: "Relays a SubmitItem of the basis contract, signed with the caller's key "
                    + "here or at another member, to that member.",
                query: [member], body: [(Response.protobuf, APISchema.binary)],
                answers: [(204, [])], problems: [404, 409, 413, 422, 503])
        ) { try await PortalHandler($0).relayConsent() }.translatedForPatients,
    ]

    private static let member = APIOperation.Parameter(
        name: "member", summary: "The other member's id.", schema: APISchema.id, isRequired: true)

    private static let requestEndpoints: [Endpoint] =
        Endpoint.form(
            "/patients/{id}/access-request", name: "requestAccess",
            permission: .rolesOrOwnRecord(Permissions.treating),
            summary: "Requests access to a patient's records at `member`, or lists the members."
        ) { try await PortalHandler($0).requestAccess() } + [
            .page(
                PortalHandler.reportPath, name: "refusedAccessRequests",
                permission: .roles([.privacyOfficer]),
                summary: "Access requests that this member refused or left unanswered.",
                problems: []
            ) { try await PortalHandler($0).refusalReport() },
            Endpoint(
                .get, PortalHandler.reportPath + ".csv", name: "refusedAccessRequestsFile",
                permission: .roles([.privacyOfficer]), traits: [.page, .onRecords],
                documentation: .one(
                    "Access requests that this member refused or left unanswered, as CSV.",
                    "text/csv", APISchema.string, problems: [], form: .page)
            ) { try await PortalHandler($0).refusalFile() },
            .page(
                "/access-requests/{id}", name: "accessRequest", permission: anyRole,
                summary: "An access request.", problems: [404]
            ) { try await PortalHandler($0).requestPage() }.translatedForPatients,
            .post(
                "/access-requests/{id}/decline", name: "declineAccessRequest", permission: anyRole,
                summary: "Declines an access request."
            ) { try await PortalHandler($0).declineRequest() }.translatedForPatients,
        ]

    package static func prepare(_ handlers: Handlers) {
        handlers.node.services[CustodianService.self].attach(handlers)
    }
}

extension PortalFeature: PageContributor {
    package static let assets = [
        "sharing.js": Asset.File(PackageResources.sharing_js, Asset.script),
        "portal.css": Asset.File(PackageResources.portal_css, "text/css; charset=utf-8"),
    ]

    package static func section(_ slot: PageSlot, for caller: Caller?, _ handlers: Handlers)
        -> PageSection?
    {
        guard case .refusedPatient = slot,
            caller?.roles.contains(where: Permissions.treating.contains) == true
        else { return nil }
        return { html in
            html.paragraph(
                "If another member holds this patient's records, register the patient here. "
                    + "Their page then lets you request access.",
                style: "quiet")
        }
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        if case .patientActions(let patient) = slot {
            return try PortalHandler(RouteContext(handlers, call)).requestAction(for: patient.row)
        }
        guard case .home = slot else { return nil }
        let handler = try PortalHandler(RouteContext(handlers, call))
        let sections = try await handler.requestSections()
        return sections.isEmpty ? nil : { html in for section in sections { section(&html) } }
    }

    package static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink] {
        guard let account = try Accounts(node: handlers.node).main(of: caller) else { return [] }
        return [
            PageLink(account.isWard ? localized("Record") : localized("My record"), account.path),
            PageLink(localized("Sharing"), account.path + "/sharing"),
            PageLink(localized("Access log"), account.path + "/access-log", .privacy),
        ]
    }
}
