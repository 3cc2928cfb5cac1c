import AuditReports
import CairnKit

/// Who accessed an account's records, at the home member and all connected ones.
private struct AccessHistory {
    /// The latest first, each with the name of the member that keeps the records.
    var entries: [(entry: AccessEntry, custodian: String)] = []
    /// A sentence for each member that did not answer.
    var gaps: [String] = []
    /// The members' names.
    var members: [String] = []
    /// Those of them whose older accesses are left out.
    var truncated: [String] = []

    mutating func add(_ accesses: PortalCall.Accesses, at member: String) {
        entries += accesses.entries.map { ($0, member) }
        if accesses.hasOlder, !truncated.contains(member) { truncated.append(member) }
    }

    func write(_ html: inout HTML) {
        html.styleSheet("portal.css")
        for gap in gaps { html.paragraph(gap, style: "alert") }
        guard !entries.isEmpty else {
            let words =
                gaps.isEmpty
                ? localized("Nobody else has accessed these records.")
                : localized("Nobody else has accessed these records at the other providers.")
            return html.paragraph(words, style: "quiet")
        }
        html.element("ul", [("class", "lines")]) { html in
            for (entry, custodian) in entries {
                html.element("li") { html in
                    html.element("span") { html in
                        html.element("strong", Local.isolated(entry.actor))
                        html.text(entry.affiliation + " " + entry.deed(at: custodian) + ".")
                        if let name = entry.application {
                            html.text(" " + localized("Through the application \(name)."))
                        }
                        if let reason = entry.reason { html.text(" " + reason.sentence) }
                    }
                    if entry.isEmergency {
                        html.element(
                            "span", [("class", "badge urgent")], localized("Emergency access"))
                    }
                    html.element("span", [("class", "quiet when")]) { $0.time(ms: entry.lastMs) }
                }
            }
        }
    }
}

/// The access log of patients and guardians.
extension PortalHandler {
    /// GET /patients/{id}/access-log
    func accessLogPage() async throws -> Response {
        try requireNoQuery()
        let account = try Account(context)
        let history = try await accessHistory(account)
        let title = try await title(localized("Access log"), of: account)
        return await page(title: title) { html in
            html.paragraph(
                localized(
                    "Who else accessed the records at \(Local.list(history.members)), by day."),
                style: "lead")
            for member in history.truncated {
                html.paragraph(
                    localized(
                        "Older accesses at \(member) are not shown. Its complete log has them."),
                    style: "quiet")
            }
            history.write(&html)
            html.element("p", [("class", "buttons")]) { html in
                html.link(
                    localized("Totals and the complete, verifiable log of \(history.members[0])"),
                    account.path + "/access")
            }
        }
    }

    private func accessHistory(_ account: Account) async throws -> AccessHistory {
        let home = try accounts.memberName(node.identity.member)
        var history = AccessHistory(members: [home])
        history.add(
            try await PortalCall.Accesses(of: account, for: try reader.request, handlers), at: home)
        let remote: [(connection: Connection, answer: PortalCall.Accesses?, problem: String?)] =
            await accounts.ask(try accounts.connections(of: account), .accessLog)
        for (connection, accesses, problem) in remote {
            let name = connection.memberName
            if !history.members.contains(name) { history.members.append(name) }
            if let accesses { history.add(accesses, at: name) }
            if let problem {
                history.gaps.append(problem + " " + localized("Accesses at \(name) are missing."))
            }
        }
        history.entries.sort { $0.entry.lastMs > $1.entry.lastMs }
        return history
    }

    /// A page's title, which tells a guardian whose page it is.
    func title(_ title: String, of account: Account) async throws -> String {
        account.isWard
            ? "\(title): \(try await Account.name(ofPatient: account.row, reader))" : title
    }

}

extension PortalCall.Accesses {
    init(
        of account: Account, for request: AccessRequest, alias: Identifier? = nil,
        connection: Digest? = nil, _ handlers: Handlers
    ) async throws {
        let found = try await AccessEntry.all(
            of: account.row.fhirID, for: request, alias: alias, connection: connection, handlers)
        entries = found.entries
        hasOlder = found.hasOlder
    }
}
