import CairnKit
import Releases
import ReleasesContract

/// A request that this member refused or has not answered, in words.
private struct ReportRow {
    let askedMs: UInt64
    let requester, member, patientID: String
    let patient: (name: String, path: String)
    let asked: String?
    let outcome: String
    let refusedMs: UInt64?
    let refusedBy: String?
    /// A `RefusalGround`, or another code from the ledger.
    let ground: String?
    let reason: String

    static let csvColumns = [
        "requested", "requester", "member", "patient", "outcome", "refused", "refusedBy", "ground",
        "reason",
    ]

    /// Without the patient's name and the requester's text, since the file goes to outsiders.
    var csvCells: [String?] {
        [
            Instant.format(Int64(clamping: askedMs)), requester, member, patientID, outcome,
            refusedMs.map { Instant.format(Int64(clamping: $0)) }, refusedBy, ground, reason,
        ]
    }

    var cells: [Cell] {
        [
            .content { $0.time(ms: Int64(clamping: askedMs)) }, .text("\(requester), \(member)"),
            .link(patient.name, patient.path), .text(asked), .status(outcome),
            .content { html in
                html.text(reason)
                guard let refusedMs else { return }
                html.element("div", [("class", "quiet")]) { html in
                    html.text(refusedBy.map { "\($0), " } ?? "")
                    html.time(ms: Int64(clamping: refusedMs))
                }
            },
        ]
    }
}

/// The privacy officer's report of the access requests that this member did not grant.
extension PortalHandler {
    static let reportPath = "/access-requests"
    static let reportTitle = "Refused and unanswered requests"
    /// Each row opens a Patient for its name. The CSV file has all.
    private static let rowsShown = 200

    /// GET /access-requests
    func refusalReport() async throws -> Response {
        try requireNoQuery()
        let all = try await node.recordsRequests.ungranted()
        let rows = try await rows(Array(all.prefix(Self.rowsShown)), showsText: true)
        let refused = all.count { $0.request.wasDeclined }
        let expired = all.count { !$0.request.wasDeclined && node.recordsRequests.isExpired($0) }
        return await page(title: Self.reportTitle) { html in
            html.paragraph(
                "Of other members' access requests in the last \(RecordsRequests.keptDays) days, "
                    + "this member refused \(refused) and left \(expired) unanswered. "
                    + "Still waiting: \(all.count - refused - expired).", style: "lead")
            html.table(
                ["Requested", "Requester", "Patient", "Asked because", "Outcome", "Reason"],
                rows: rows.map(\.cells), empty: "Such requests appear here with their reasons.")
            if all.count > rows.count {
                html.paragraph(
                    "\(all.count - rows.count) older ones are only in the CSV file.", style: "alert"
                )
            }
            html.buttonRow("Download as CSV", Self.reportPath + ".csv")
            html.paragraph(
                "Requests about erased patients, and file releases, are not included.",
                style: "quiet")
        }
    }

    /// GET /access-requests.csv (RFC 4180)
    func refusalFile() async throws -> Response {
        try requireNoQuery()
        let rows = try await rows(node.recordsRequests.ungranted(), showsText: false)
        let fields = rows.map { row in row.csvCells.map { CSVText.field($0, .quoted) } }
        let lines = [ReportRow.csvColumns] + fields
        return Response.bytes(
            Array(lines.map { $0.joined(separator: ",") + "\r\n" }.joined().utf8),
            mediaType: "text/csv; charset=utf-8",
            headers: [.contentDisposition: #"attachment; filename="access-requests.csv""#])
    }

    private func rows(_ all: [RecordsRequest.Kept], showsText: Bool) async throws -> [ReportRow] {
        let known = try all.compactMap { kept in
            try records.index.current(record: kept.patient).map { (kept: kept, row: $0) }
        }
        let patients = try await handlers.tracedPatients(known.map(\.row), call)
        var rows: [ReportRow] = []
        for ((kept, row), patient) in zip(known, patients) {
            let request = kept.request
            if showsText { try kept.noteRead(reader) }
            var refusedBy: String?
            if let person = kept.declinedBy {
                refusedBy =
                    person == request.requester
                    ? "The requester"
                    : try await releaseNames.staffName(of: person) ?? "Person \(person)"
            }
            rows.append(
                ReportRow(
                    askedMs: kept.askedMs,
                    requester: try await requesterName(request) ?? "Person \(request.requester)",
                    member: try accounts.memberName(request.grantee), patientID: row.reference,
                    patient: patient, asked: request.reason, outcome: outcome(kept),
                    refusedMs: request.wasDeclined ? kept.declinedMs ?? kept.answeredMs : nil,
                    refusedBy: refusedBy, ground: request.refusal?.ground,
                    reason: try reason(kept)))
        }
        return rows
    }

    private func outcome(_ kept: RecordsRequest.Kept) -> String {
        switch kept.request.answer {
        case .granted: "Refused, later granted"
        case .declined: "Refused"
        case nil: node.recordsRequests.isExpired(kept) ? "Not answered" : "Waiting"
        }
    }

    private func reason(_ kept: RecordsRequest.Kept) throws -> String {
        let request = kept.request
        let requests = node.recordsRequests
        if request.wasDeclined { return request.refusal?.sentence ?? "No reason was given." }
        if let entry = try requests.signed(request)?.entry {
            let policy = try SignaturePolicy(entry.policy.policy)
            return "\(Counted.text(entry.stamps.count, "approval")) given; the policy requires "
                + "\(policy.words)."
        }
        return try !requests.isExpired(kept) && requests.policy(of: request.custodian) != nil
            ? "The requester has not signed it for the approvers."
            : "Neither the patient nor staff answered."
    }
}
