import CairnKit
import ReleasesContract

/// Answers one request about releases.
struct ReleaseHandler: RouteHandler {
    let context: RouteContext

    func list() async throws -> ReleaseList {
        let all = try await reader.access.releases.all(shownTo: reader)
        return ReleaseList(releases: try await described(all).map(ListedRelease.init))
    }

    /// Stores the terms of a request that the caller is about to sign.
    func prepare(_ wanted: WantedFile) throws -> StoredTerms {
        try node.access.requireRoom(forQuestionOf: caller)
        let terms = try node.access.releases.prepare(
            wanted.record, card: Array(wanted.card.utf8), by: caller.person)
        return StoredTerms(terms: "\(terms)", holder: "\(node.identity.member)")
    }

    /// The approved file. It is sent only once.
    func file() async throws -> Response {
        try requireNoQuery()
        try call.body.requireNone()
        guard let id = Digest(hex: call.argument(0)) else {
            throw NodeError(.notFound, "invalid release id", hint: "expected 64 hexadecimal digits")
        }
        let file = try await node.access.releases.open(id, by: reader.request)
        return Response.file(
            mediaType: Envelope.mediaType, status: .ok, headers: [:],
            body: handlers.transfer(Response.stream(file, lengthBytes: file.lengthBytes), call))
    }

    /// The console's page. Requests that await the caller's answer come first.
    func requestsPage() async throws -> Response {
        try parameters.requireOnly(["page"])
        let stamping = try Stamping(handlers.ledgerPerson(call), node)
        let reader = try reader
        let all = try await reader.access.releases.all(for: reader.caller.person)
        let shown = try listPage(of: all.filter(\.awaitsYou) + all.filter { !$0.awaitsYou })
        try reader.access.releases.noteShown(shown.rows, to: reader)
        let requests = try await described(shown.rows)
        let lead =
            requests.isEmpty
            ? localized(
                "You have no release requests. Requests that need your approval appear here.")
            : localized(
                """
                Records are released once enough of the member's approvers agree. One refusal \
                ends the request.
                """
            )
        let policy = try policySection()
        return Response.page(
            await page(title: localized("Release requests"), kind: "releases").html { html in
                html.element("h1", localized("Release requests"))
                html.paragraph(lead, style: "lead")
                policy?(&html)
                html.element("ul", [("id", "asked"), ("class", "people")]) { html in
                    for request in requests { request.write(to: &html) }
                }
                html.pager(shown.page, at: "/releases")
                html.element("p", [("role", "status"), ("id", "state")], "")
                stamping.write(&html)
                html.script("releases.js")
            })
    }

    /// Requests with the names of their people and records.
    private func described(_ all: [ReleaseService.Asked]) async throws -> [FileRequest] {
        let names = ReleaseNames(context: context)
        var requests: [FileRequest] = []
        for asked in all {
            var request = try await names.described(asked)
            request.patient = try await names.patient(in: asked)
            if let found = asked.told?.found, found.row.type != "Patient" {
                request.title = try await names.title(of: found)
            }
            requests.append(request)
        }
        return requests
    }
}
