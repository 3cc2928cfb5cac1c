package import ConsoleAssets
package import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
package import Identity
import LedgerCore
import NodeSupport

extension PortalFeature: EndpointProvider {
    /// The handlers find only the caller's own accounts, and the requests that concern them.
    private static let anyRole = Permissions.Rule.roles(Set(Role.allCases))

    package static let endpoints: [Endpoint] = accountEndpoints + requestEndpoints

    private static let accountEndpoints: [Endpoint] = [
        Endpoint(
            .get, "/patients/{id}/sharing", name: "patientSharing", permission: anyRole,
            traits: [.page, .onRecords],
            documentation: .page(
                "One's consents and objections at all members.", problems: [404, 410])
        ) { try await $0.sharingPage($1) },
        Endpoint(
            .get, "/patients/{id}/access-log", name: "patientAccessLog", permission: anyRole,
            traits: [.page, .onRecords],
            documentation: .page(
                "Who accessed one's records at all members.", problems: [404, 410])
        ) { try await $0.accessLogPage($1) },
        Endpoint(
            .get, "/patients/{id}/download", name: "patientDownload", permission: anyRole,
            traits: [.page, .onRecords], documentation: .download
        ) { try await $0.download($1) },
        Endpoint(
            .get, "/api/v1/portal", name: "portalAccounts", permission: anyRole,
            traits: [.onRecords], documentation: .portalAccounts
        ) { try $0.listAccounts($1) },
        Endpoint(
            .post, "/api/v1/portal/{id}/connections", name: "prepareConnection",
            permission: anyRole, traits: [.onRecords], documentation: .prepareConnection
        ) { try await $0.prepareConnection($1) },
        Endpoint(
            .post, "/api/v1/portal/{id}/consents", name: "prepareRemoteConsent",
            permission: anyRole, traits: [.onRecords], documentation: .prepareRemoteConsent
        ) { try await $0.prepareRemoteConsent($1) },
        Endpoint(
            .post, "/api/v1/portal/transactions", name: "relayConsent", permission: anyRole,
            traits: [.onRecords], documentation: .relayConsent
        ) { try await $0.relayConsent($1) },
    ]

    private static let requestEndpoints: [Endpoint] =
        Endpoint.form(
            "/patients/{id}/access-request", name: "requestAccess",
            permission: .rolesOrOwnRecord(Permissions.treating),
            summary: "Requests access to a patient's records at the member in `member`."
        ) { try await $0.requestAccess($1) } + [
            Endpoint(
                .get, "/access-requests/{id}", name: "accessRequest", permission: anyRole,
                traits: [.page, .onRecords], documentation: .page("An access request.")
            ) { try await $0.requestPage($1) },
            Endpoint.post(
                "/access-requests/{id}/decline", name: "declineAccessRequest", permission: anyRole,
                summary: "Declines an access request."
            ) { try await $0.declineRequest($1) },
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
            html.element(
                "p", [("class", "quiet")],
                "If another member holds this patient's records, register the patient here. "
                    + "Their page then names that member and lets you request access.")
        }
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot else { return nil }
        let sections = try await handlers.requestSections(call) + handlers.accountSections(call)
        return sections.isEmpty ? nil : { html in for section in sections { section(&html) } }
    }

    /// Whoever has several accounts chooses among them on the home page.
    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        guard let accounts = try? handlers.accounts(of: caller), let account = accounts.first,
            accounts.count == 1 || !accounts.contains(where: \.isWard)
        else { return [] }
        return [
            PageLink(account.isWard ? "Record" : "My record", account.path),
            PageLink("Sharing", account.path + "/sharing"),
            PageLink("Access log", account.path + "/access-log"),
        ]
    }
}
