import CairnKit

/// Reads that somebody should look at.
struct ReadReport: Codable {
    struct Read: Codable {
        let person: String
        let personName, patient: String?
        let reasons: [String]
        /// The numbers of the audit events.
        let receipts: [UInt64]
        /// How many records were read, and of how many strangers this person read any. Releases
        /// before 0.8.0 do not say.
        let records, patients: Int?
    }

    /// A chart that a clinician opened by giving a reason.
    struct Opening: Codable {
        let person: String
        let personName, patient: String?
        let reason: OpeningReason
        let lastMs: UInt64

        var line: String {
            let reader = AccessText.person(person, name: personName)
            return "\(reader) opened \(patient ?? "an erased chart"), "
                + "last on \(FHIRTime.minute(Int64(clamping: lastMs))). \(reason.sentence)"
        }
    }

    /// The failed logins by one method, from one address.
    struct FailedLogIns: Codable {
        let method, address: String
        let person, personName: String?
        let count: Int
        let lastMs: UInt64

        var line: String {
            let whose = person.map { " for " + AccessText.person($0, name: personName) } ?? ""
            return "\(Counted.text(count, "failed login")) by \(method)\(whose) from \(address), "
                + "the last on \(FHIRTime.minute(Int64(clamping: lastMs)))"
        }
    }

    static let route = Route<NoBody, ReadReport>(.get, "/api/v1/access/report")

    let reads: [Read]
    let openings: [Opening]?
    let failedLogIns: [FailedLogIns]?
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
        let findings = try await node.findings(sinceMs: now - min(now, backMs))
        let found = findings.reads.prefix(Self.reportedMax)
        try await node.access.log.keep(
            request, Set(found.map(\.subject)).sorted().map { AccessNote(.listing, of: $0, nil) })
        let names = try await names(of: found.map(\.person))
        return ReadReport(
            reads: try found.map { read in
                ReadReport.Read(
                    person: "\(read.person)", personName: names[read.person],
                    patient: try node.reference(ofSubject: read.subject),
                    reasons: read.reasons.map(\.rawValue), receipts: read.receipts,
                    records: read.records, patients: read.patients)
            }, openings: try await openings(in: findings),
            failedLogIns: try await failedLogIns(in: findings))
    }

    /// The newest first. Whoever sees them leaves an audit event for each patient.
    func openings(in findings: AuditFindings) async throws -> [ReadReport.Opening] {
        let all = findings.openings.sorted { $0.value > $1.value }.prefix(Self.reportedMax)
        guard !all.isEmpty else { return [] }
        var request = try reader.request
        request.purpose = .hoperat
        try await node.access.log.keep(
            request, Set(all.map(\.key.subject)).sorted().map { AccessNote(.listing, of: $0, nil) })
        let names = try await names(of: all.map(\.key.person))
        return try all.map { opening, lastMs in
            ReadReport.Opening(
                person: "\(opening.person)", personName: names[opening.person],
                patient: try node.reference(ofSubject: opening.subject), reason: opening.reason,
                lastMs: lastMs)
        }
    }

    /// The most frequent first.
    func failedLogIns(in findings: AuditFindings) async throws -> [ReadReport.FailedLogIns] {
        let all = findings.failedLogIns.sorted { $0.value > $1.value }.prefix(Self.reportedMax)
        let names = try await names(of: all.compactMap(\.key.person))
        return all.map { attempts, tally in
            ReadReport.FailedLogIns(
                method: attempts.method.rawValue, address: attempts.address,
                person: attempts.person?.description,
                personName: attempts.person.flatMap { names[$0] }, count: tally.count,
                lastMs: tally.lastMs)
        }
    }
}
