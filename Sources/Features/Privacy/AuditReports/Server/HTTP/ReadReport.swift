import CairnKit

/// Reads that somebody should look at.
struct ReadReport: Codable {
    struct Read: Codable {
        let person: String
        let personName, patient: String?
        let reasons: [String]
        /// The numbers of the audit events.
        let receipts: [UInt64]
    }

    static let route = Route<NoBody, ReadReport>(.get, "/api/v1/access/report")

    let reads: [Read]
}

extension AccessLogHandler {
    /// Days that one report goes back: a month at most.
    private static let reportedDays: ClosedRange<UInt64> = 1...31
    private static let reportedDaysUsual: UInt64 = 7
    private static let reportedMax = 1_000

    /// How far back a report is asked to go.
    func reportedDays() throws -> UInt64 {
        let parameters = try parameters
        try parameters.requireOnly(["days"])
        guard let text = parameters.value("days") else { return Self.reportedDaysUsual }
        guard let days = UInt64(text), Self.reportedDays.contains(days) else {
            throw NodeError(.badRequest, "days must be a number from 1 to 31")
        }
        return days
    }

    /// GET /api/v1/access/report: whoever sees it leaves a receipt for each patient in it.
    func accessReport() async throws -> ReadReport {
        let days = try reportedDays()
        var request = try reader.request
        request.purpose = .hoperat
        let now = clock()
        let backMs = Duration.days(days).ms
        let found = try await node.insiderReport(sinceMs: now - min(now, backMs))
            .prefix(Self.reportedMax)
        try await node.access.log.keep(
            request, Set(found.map(\.subject)).sorted().map { AccessNote(.listing, of: $0, nil) })
        let names = try await names(of: found.map(\.person))
        return ReadReport(
            reads: try found.map { read in
                ReadReport.Read(
                    person: "\(read.person)", personName: names[read.person],
                    patient: try node.reference(ofSubject: read.subject),
                    reasons: read.reasons.map(\.rawValue), receipts: read.receipts)
            })
    }
}
