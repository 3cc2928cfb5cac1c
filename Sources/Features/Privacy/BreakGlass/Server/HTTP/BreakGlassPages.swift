package import CairnKit

extension BreakGlassFeature: PageContributor {
    package static let assets = [
        "glass.js": Asset.File(PackageResources.glass_js, Asset.script),
        "opened.js": Asset.File(PackageResources.opened_js, Asset.script),
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink] {
        try reviews(caller, handlers.node)
            ? [PageLink("Break-glass", "/emergencies", .privacy)] : []
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, let caller = call.caller,
            caller.member == handlers.node.identity.member,
            try reviews(caller, handlers.node)
        else { return nil }
        return try await ReviewHandler(RouteContext(handlers, call)).awaitedReviews()
    }

    /// Whether reviews are part of the caller's work. An insurer or manufacturer keeps no charts.
    private static func reviews(_ caller: Caller, _ node: CairnNode) throws -> Bool {
        let kind = try node.records.state.overlay.kind(of: node.identity.member)
        return caller.roles.contains(where: overseers.contains) && kind != .insurer
            && kind != .manufacturer
    }

    package static func section(_ slot: PageSlot, for caller: Caller?, _ handlers: Handlers) throws
        -> PageSection?
    {
        let node = handlers.node
        let hasAccounts = handlers.accountLink() != nil
        switch slot {
        case .patientSearch(let words, let isEmpty):
            let form = try EmergencyForm(caller, node, hasAccounts: hasAccounts, words: words)
            return form.map { form in { form.write(&$0, isOpen: isEmpty) } }
        case .refusedPatient(let id):
            let form = try EmergencyForm(
                caller, node, hasAccounts: hasAccounts, words: "Patient/\(id)",
                label: localized("This patient, or an identifier from a card or wristband"))
            return form.map { form in { form.write(&$0, isOpen: true) } }
        case .network:
            let now = handlers.clock()
            let counted = try node.access.emergencies.statistics(
                sinceMs: now - min(now, emergenciesMs))
            return { emergencies(&$0, counted) }
        }
    }
}

extension BreakGlassFeature {
    /// How far the count goes back: a year.
    static let emergenciesMs = Duration.days(365).ms

    /// Writes the number of break-glass events in the whole network, which everybody may see.
    static func emergencies(
        _ html: inout HTML, _ counted: [(reason: String, count: Int, unreviewed: Int)]
    ) {
        let all = counted.map(\.count).reduce(0, +)
        guard all > 0 else { return }
        let reasons = counted.map { "\($0.reason) \($0.count)" }.joined(separator: ", ")
        let waiting = counted.map(\.unreviewed).reduce(0, +)
        html.element(
            "p", [("class", "quiet"), ("id", "emergencies")],
            "Records opened in an emergency within a year: \(all) (\(reasons)). "
                + (waiting == 0 ? "All have been reviewed." : "Not reviewed yet: \(waiting)."))
    }
}
