import AccessAudit
import AccessPolicy
import ConsoleKit
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Notifications

/// GET /inbox: what awaits somebody, and what happened lately that concerns them. Mails send people
/// here who have no `cairn`.
extension InboxHandler {
    func ownInbox() async throws -> Response {
        try requireNoQuery()
        let reader = try reader
        let notices = try await reader.notices(sinceMs: nil)
        let lines = try InboxLine.all(notices, node.access.recordNoticeSources) {
            try address(ofRecord: $0)
        }
        let patients = try reader.request.own.compactMap { try node.reference(ofSubject: $0) }
            .sorted()
        return await page(title: "Inbox", kind: "inbox") { html in
            html.paragraph(
                lines.isEmpty
                    ? "You have no pending tasks and no notifications from the last 30 days."
                    : "Your pending tasks, and notifications from the last 30 days.",
                style: "lead")
            html.element("ul", [("id", "notices")]) { html in
                for line in lines { line.write(to: &html) }
            }
            html.element("p") { html in
                for patient in patients {
                    let id = patient.dropFirst("Patient/".count)
                    html.link(
                        patients.count == 1 ? "Access log" : "Access log of \(patient)",
                        "/patients/\(id)/access")
                    html.text(" · ")
                }
                html.link("Release requests", "/releases")
                html.text(" · ")
                html.link("Your keys", "/keys")
            }
        }
    }

    /// Where the console shows a record; `nil` where its patient is not here.
    private func address(ofRecord reference: String) throws -> String? {
        guard let patient = try node.patient(ofRecord: reference) else { return nil }
        let page = "/patients/\(patient.dropFirst("Patient/".count))"
        return patient == reference ? page : "\(page)#\(reference)"
    }
}

/// Something that happened, once or several times.
struct InboxLine {
    let kind: Notice.Kind
    /// When it was last, in ms since 1970.
    let lastMs: UInt64
    var count = 1
    /// Where it is to be seen.
    var address: String?
    /// What shows or answers it where no page does.
    var command: String?

    /// What takes an answer comes first, each by itself. Of the rest there may be hundreds.
    ///
    /// - Parameters:
    ///   - notices: the newest first.
    ///   - sources: have pages for their own notices.
    ///   - address: where the console shows a record, `Type/id`.
    static func all(
        _ notices: [Notice], _ sources: [any RecordNoticeSource],
        address: (String) throws -> String?
    ) rethrows -> [InboxLine] {
        var (awaited, told) = ([InboxLine](), [InboxLine]())
        for notice in notices {
            var line = InboxLine(kind: notice.kind, lastMs: notice.atMs)
            if let page = sources.compactMap({ $0.address(of: notice) }).first {
                line.address = page
                if notice.kind.isAwaited { awaited.append(line) } else { told.append(line) }
            } else if notice.kind == .arrived {
                let isHere = notice.about.contains("/")
                line.address = try isHere ? address(notice.about) : nil
                line.command = isHere ? "cairn get \(notice.about)" : "cairn share list"
                told.append(line)
            } else if let command = notice.kind.command {
                line.command = "\(command) \(notice.about)"
                awaited.append(line)
            } else if let place = told.firstIndex(where: { $0.kind == notice.kind }) {
                told[place].count += 1
            } else {
                told.append(line)
            }
        }
        return awaited + told
    }

    func write(to html: inout HTML) {
        html.element("li") { html in
            html.element("strong", kind.headline + ".")
            html.text(" ")
            if let address {
                html.link("View", address)
            } else if let command {
                html.element("code", command)
            }
            html.element("p", [("class", "quiet")]) { html in
                html.text(count == 1 ? "On " : "\(count) times, last on ")
                // The page's script says it in the time of whoever looks.
                html.element("time", [("data-ms", "\(lastMs)")], "")
            }
        }
    }
}
