package import CairnKit

extension GovernanceFeature: PageContributor {
    package static let assets = [
        "people.css": Asset.File(PackageResources.people_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        let managed = [
            PageLink("People", "/people", .administration),
            PageLink("Members", "/members", .network),
        ]
        return (caller.holds(.administrator) ? managed : [])
            + (caller.holds(.administrator) || caller.holds(.auditor)
                ? [PageLink("Votes", "/votes", .network)] : [])
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, let caller = call.caller,
            caller.member == handlers.node.identity.member
        else { return nil }
        let context = RouteContext(handlers, call)
        let people = try PeopleHandler(context)
        let votes = try VoteHandler(context)
        let sections = try await [
            people.introduction(of: caller), people.awaitedKeys(caller),
            votes.ledgerSummary(caller),
        ].compactMap { $0 }
        return sections.isEmpty ? nil : { html in for section in sections { section(&html) } }
    }
}

extension GovernanceFeature: HomeLayout {
    /// Other members wait for a vote or an admission, so these come before the daily work.
    package static func arrange(_ sections: [PageSection], _ context: RouteContext) async throws
        -> [PageSection]
    {
        guard let caller = context.call.caller, caller.member == context.node.identity.member,
            caller.roles.contains(where: voters.contains)
        else { return sections }
        let awaited = try await VoteHandler(context).openProposals(for: caller).filter(\.isAwaited)
        let isAdministrator = caller.holds(.administrator)
        let requests = isAdministrator ? try await MemberHandler(context).joinRequests() : []
        let votes: PageSection = { html in
            html.section("Votes", id: "votes") { html in
                if awaited.isEmpty {
                    html.paragraph("No proposal awaits your vote.", style: "quiet")
                }
                for proposal in awaited { proposal.write(to: &html) }
            }
        }
        // A proposal's policy may also ask for an officer.
        var all = awaited.isEmpty ? sections + (isAdministrator ? [votes] : []) : [votes] + sections
        if !requests.isEmpty {
            all.insert(
                { $0.section("Asking to join", id: "join-requests", listing: requests) }, at: 0)
        }
        return all
    }
}

/// Sections of the home page.
extension PeopleHandler {
    fileprivate func introduction(of caller: Caller) throws -> PageSection? {
        guard let name = try unpublishedName(of: caller) else { return nil }
        return { html in
            html.section("Your name", id: "introduction") { html in
                html.element("p", "Colleagues and patients will see you as \(name).")
                html.element("div") {
                    $0.postButton("Confirm your name", action: "/introduction", isPrimary: true)
                }
            }
        }
    }

    fileprivate func awaitedKeys(_ caller: Caller) async throws -> PageSection? {
        guard caller.holds(.administrator) else { return nil }
        let requests = try await keyRequests()
        return { html in
            html.section("People", id: "key-requests") { html in
                html.worklist(requests, empty: "Nobody is waiting for a key to be registered.")
                html.element("p", [("class", "buttons")]) { html in
                    html.linkButton("Enrol a person", "/people/new")
                    html.linkButton("Manage people and roles", "/people")
                }
            }
        }
    }
}

extension VoteHandler {
    fileprivate func ledgerSummary(_ caller: Caller) async throws -> PageSection? {
        guard caller.holds(.auditor) else { return nil }
        let height = try node.head().header.height
        let members = try node.peers.members().filter { $0.until == nil }.map(\.name)
        let open = try await openProposals(for: caller).map {
            WorkItem($0.sentence, path: "/votes", detail: $0.progress)
        }
        return { html in
            html.section("Ledger", id: "ledger") { html in
                html.element(
                    "p",
                    "The ledger is at block \(height). Members: \(members.joined(separator: ", "))."
                )
                html.worklist(open, empty: "No proposal is open.")
                html.element("p") { $0.linkButton("See blocks and signatures", "/network") }
            }
        }
    }
}
