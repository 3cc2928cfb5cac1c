import CairnKit

/// Reports of stolen keys, by their owners or by officers.
struct TheftHandler: RouteHandler {
    let context: RouteContext

    static let endpoints: [Endpoint] =
        [
            .json(
                TheftReport.route, name: "reportStolenKey", permission: .ownPeople,
                summary: "Lists what a stolen key signed, and ends the access that it granted.",
                query: [
                    .init(
                        name: "since", summary: "The earliest day of the theft.",
                        schema: APISchema.string)
                ], problems: [404, 409, 429]
            ) { context in
                let handler = TheftHandler(context: context)
                return try await handler.report(
                    context.call.argument(0), since: handler.parameters.value("since"))
            }
        ]
        + Endpoint.form(
            "/stolen-keys", name: "stolenKeyPage", permission: .ownPeople, traits: [],
            summary: "Reports a revoked key as stolen."
        ) { try await TheftHandler($0).form() }.translated

    /// An owner may report a key before revoking it, since it may be their last.
    private func report(_ text: String, since: String?) async throws -> TheftReport {
        let caller = try caller
        guard let id = Digest(hex: text), let key = try records.state.keyState(id),
            let owner = try Identifier(key.person).flatMap(node.people.person),
            owner.member == caller.member, owner.id == caller.person || caller.reviewsEmergencies
        else { throw NodeError(.notFound, "there is no such key, or it is not yours to report") }
        guard key.revoked || caller.key == id else {
            throw NodeError(.conflict, "this key is still valid", hint: "revoke it first")
        }
        guard let sinceMs = FHIRTime.range(since ?? "1970")?.lowMs, sinceMs <= clock() else {
            throw NodeError(.badRequest, "since is not a past date", hint: "write it as 2026-05-17")
        }
        try node.access.requireRoom(forQuestionOf: caller)
        return try await services[StolenKeys.self].report(
            id, of: owner.id, sinceMs: UInt64(clamping: sinceMs))
    }

    private func form() async throws -> Response {
        try parameters.requireOnly(["person"])
        let named = try parameters.value("person").flatMap { Identifier(hex: $0) }
        let person = try (caller.reviewsEmergencies ? named : nil) ?? caller.person
        let keys = try records.state.revokedKeys(of: person).map {
            (value: "\($0)", label: "\($0)".prefix(16) + "…" as String)
        }
        let fields = [
            Field(
                "key", localized("Removed key"), .select(keys), isRequired: true,
                hint: localized("Remove the key first; it then appears here.")),
            Field(
                "since", localized("Earliest day of the theft"), .date,
                hint: localized("Leave it empty to end all of its consents.")),
        ]
        let form = Form(
            localized("Report a stolen key"), action: "\(call.path)?person=\(person)",
            fields: fields,
            button: localized("End what it authorised"), cancel: "/keys")
        return try await answer(form: form) { values in
            let report = try await report(values["key"] ?? "", since: values["since"])
            return await page(title: localized("What the key signed")) { html in
                html.section(
                    localized("Ended"), id: "ended",
                    listing: report.ended.map { WorkItem($0, path: nil) })
                html.paragraph(
                    localized("Withdraw these too, so that their copies are destroyed."),
                    style: "quiet")
                html.section(
                    localized("Check these yourself"), id: "review",
                    listing: report.toReview.map { WorkItem($0, path: nil) })
            }
        }
    }
}
