import AccessAudit
import AccessPolicy
import AuditReports
import ConsoleKit
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import RecordStore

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

    func write(_ html: inout HTML, atMost limit: Int = .max) {
        html.styleSheet("portal.css")
        for gap in gaps { html.paragraph(gap, style: "alert") }
        guard !entries.isEmpty else {
            let place = gaps.isEmpty ? "" : " at the other providers"
            return html.paragraph("Nobody else has accessed these records\(place).", style: "quiet")
        }
        html.element("ul", [("class", "lines")]) { html in
            for (entry, custodian) in entries.prefix(limit) {
                html.element("li") { html in
                    html.element("span") { html in
                        html.element("strong", entry.actor)
                        html.text(entry.affiliation + " " + entry.deed(at: custodian) + ".")
                    }
                    if entry.isEmergency {
                        html.element("span", [("class", "badge urgent")], "Emergency access")
                    }
                    html.element("span", [("class", "quiet when")]) { $0.time(ms: entry.lastMs) }
                }
            }
        }
    }
}

/// The home page and the access log of patients and guardians.
extension PortalHandler {
    /// Lines of the access log on the home page.
    private static let accessesOnHome = 5

    /// GET /patients/{id}/access-log
    func accessLogPage() async throws -> Response {
        try requireNoQuery()
        let account = try account()
        let history = try await accessHistory(account)
        let title = try await title("Access log", of: account)
        return await page(title: title) { html in
            html.paragraph(
                "Who else accessed the records at \(AccessEntry.list(history.members)), by day.",
                style: "lead")
            for member in history.truncated {
                html.paragraph(
                    "Older accesses at \(member) are not shown. Its complete log has them.",
                    style: "quiet")
            }
            history.write(&html)
            html.element("p", [("class", "buttons")]) { html in
                html.link(
                    "Totals and the complete, verifiable log of \(history.members[0])",
                    account.path + "/access")
            }
        }
    }

    func accountSections() async throws -> [PageSection] {
        let caller = try caller
        let all = try accounts.all(of: caller)
        if all.isEmpty, !caller.roles.isEmpty,
            caller.roles.allSatisfy({ $0 == .patient || $0 == .guardian })
        {
            let words =
                "No record is linked to your account yet. Ask the registration desk to link it."
            return [{ $0.paragraph(words, style: "lead") }]
        }
        var sections: [PageSection] = []
        for account in all {
            let history = try await accessHistory(account)
            let name = account.isWard ? try await patientName(account.row) : nil
            let suffix = all.count == 1 ? "" : "-\(account.row.fhirID)"
            sections.append { html in
                html.section(
                    "Who saw \(name.map { "\($0)’s" } ?? "your") data", id: "seen\(suffix)"
                ) {
                    html in
                    history.write(&html, atMost: Self.accessesOnHome)
                }
                html.section(
                    "\(name.map { "\($0)’s" } ?? "Your") record", id: "account\(suffix)",
                    listing: Self.tasks(account, history.members))
            }
        }
        return sections
    }

    private static func tasks(_ account: Account, _ members: [String]) -> [WorkItem] {
        [
            WorkItem(
                "Open the record", path: account.path,
                detail: "Diagnoses, medication and results from \(AccessEntry.list(members))"),
            WorkItem(
                "Sharing", path: account.path + "/sharing",
                detail: "Decide who may see the records, and connect other providers"),
            WorkItem(
                "Access log", path: account.path + "/access-log",
                detail: "Who accessed the records, and when"),
            WorkItem(
                "Download the whole record", path: account.path + "/download",
                detail: "One FHIR file to keep or take to another provider"),
            WorkItem(
                "Request erasure", path: account.path + "/erasure",
                detail: "Ask \(members[0]) to erase its records"),
        ]
    }

    private func accessHistory(_ account: Account) async throws -> AccessHistory {
        let home = try accounts.memberName(node.identity.member)
        var history = AccessHistory(members: [home])
        history.add(
            try await PortalCall.Accesses(of: account, for: try reader.request, handlers), at: home)
        let remote: [(connection: Connection, answer: PortalCall.Accesses?, problem: String?)] =
            await ask(try accounts.connections(of: account), .accessLog)
        for (connection, accesses, problem) in remote {
            let name = connection.memberName
            if !history.members.contains(name) { history.members.append(name) }
            if let accesses { history.add(accesses, at: name) }
            if let problem { history.gaps.append("\(problem) Accesses at \(name) are missing.") }
        }
        history.entries.sort { $0.entry.lastMs > $1.entry.lastMs }
        return history
    }

    /// A page's title, which tells a guardian whose page it is.
    func title(_ title: String, of account: Account) async throws -> String {
        account.isWard ? "\(title): \(try await patientName(account.row))" : title
    }

    /// The name in a Patient, or its id if the caller may not read it.
    func patientName(_ row: VersionRow) async throws -> String {
        let reader = try reader
        guard try reader.referenced(type: "Patient", id: row.fhirID) != nil else {
            return row.reference
        }
        let stored = try await reader.read(type: "Patient", id: row.fhirID)
        return try stored.parsed()["name"]?.humanName ?? row.reference
    }
}

extension PortalCall.Accesses {
    /// As many audit events as `AccessEntry.all` summarises.
    private static let eventsShown = 1_000

    init(
        of account: Account, for request: AccessRequest, alias: Identifier? = nil,
        connection: Digest? = nil, _ handlers: Handlers
    ) async throws {
        entries = try await AccessEntry.all(
            of: account.row.fhirID, for: request, alias: alias, connection: connection, handlers)
        let others = try await handlers.node.searchReceipts(
            of: account.subject, newest: Self.eventsShown + 1, before: nil
        ) { ![account.person, alias ?? account.person].contains(Identifier($0.person)) }
        hasOlder = others.receipts.count > Self.eventsShown
    }
}
