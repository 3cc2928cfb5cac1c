package import CairnKit
import Terminology

/// A new node's checklist, and `cairn doctor`. Both store nothing: they look at the node each time.
package enum SetupFeature: EndpointProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any PageContributor.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [TermStore.self]

    /// Findings name paths and weaknesses of the machine.
    private static let administrators = Permissions.Rule.roles([.administrator])

    package static let endpoints: [Endpoint] =
        [
            .json(
                CheckReport.route, name: "checks", permission: administrators,
                summary: "Checks of the node's installation, each finding with its remedy."
            ) { CheckReport(checks: await Doctor(context: $0).all()) },
            .page(
                "/setup", name: "checklist", permission: administrators, traits: [],
                summary: "The steps from a new node to a working clinic.", problems: [404]
            ) { try await SetupPages($0).checklist() },
            .page(
                "/setup/checks", name: "checksPage", permission: administrators, traits: [],
                summary: "The findings of cairn doctor.", problems: [404]
            ) { try await SetupPages($0).checks() },
        ]
        + Endpoint.form(
            "/setup/name", name: "nameMember", permission: administrators, traits: [],
            summary: "Prepares the member's new name for signing."
        ) { try await SetupPages($0).nameMember() }
        + Endpoint.form(
            "/setup/introduction", name: "nameFounder", permission: administrators,
            summary: "Writes the first administrator's Practitioner."
        ) { try await SetupPages($0).introduce() }
}

extension SetupFeature: PageContributor {
    package static let assets = [
        "setup.css": Asset.File(PackageResources.setup_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        caller.holds(.administrator) ? [PageLink("Setup", "/setup")] : []
    }

    /// Points to the checklist until a backup was made. The checks themselves are not run here,
    /// because a network mount that hangs must not hold up the home page.
    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        -> PageSection?
    {
        let node = handlers.node
        guard case .home = slot, let caller = call.caller, caller.holds(.administrator),
            caller.member == node.identity.member, !node.identity.genesis.body.parameters.sample,
            FileSystem.isAbsent(node.configuration.directory.backups)
        else { return nil }
        return { html in
            html.section("Finish setting up", id: "setup") { html in
                html.element("p", "The checklist shows what this node still needs.")
                html.buttonRow("Open the checklist", "/setup", isPrimary: true)
            }
        }
    }
}
