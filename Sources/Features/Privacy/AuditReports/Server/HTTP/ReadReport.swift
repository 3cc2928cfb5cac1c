import CairnKit

/// Reads that somebody should look at.
struct ReadReport: Codable {
    struct Read: Codable {
        let person: String
        let personName, patient: String?
        /// Only for a privacy officer.
        let patientName: String?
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
        let personName, patient, patientName: String?
        let reason: OpeningReason
        let lastMs: UInt64

        var line: String {
            let reader = AccessText.person(person, name: personName)
            let chart = AccessText.patient(patient, name: patientName)
            return "\(reader) opened \(chart ?? "an erased chart"), "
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
    /// How many more entries there are than are listed. Openings are all listed.
    let omittedReads, omittedFailedLogIns: Int?

    /// What a reader must know about the entries that are left out.
    var omissions: [String] {
        [(omittedReads, "suspicious reads"), (omittedFailedLogIns, "kinds of failed login")]
            .compactMap { count, what in
                guard let count, count > 0 else { return nil }
                return "\(count) more \(what) are not shown; choose a shorter period"
            }
    }
}

extension AccessLogHandler {
    private static let reportedMax = 1_000

    /// How far back a report is asked to go.
    func reportedDays() throws -> UInt64 {
        let parameters = try parameters
        try parameters.requireOnly(["days"])
        guard let text = parameters.value("days") else { return ReadReview.daysUsual }
        guard let days = UInt64(text), ReadReview.days.contains(days) else {
            throw NodeError(.badRequest, "days must be a number from 1 to 31")
        }
        return days
    }

    /// GET /api/v1/access/report: whoever sees it leaves a receipt for each patient in it.
    func accessReport() async throws -> ReadReport {
        let days = try reportedDays()
        let now = clock()
        let backMs = Duration.days(days).ms
        let findings = try await node.findings(sinceMs: now - min(now, backMs))
        let found = findings.reads.prefix(Self.reportedMax)
        let patients = try await patientNames(of: found.map(\.subject))
        let names = try await names(of: found.map(\.person))
        let failures = try await failedLogIns(in: findings)
        return ReadReport(
            reads: try found.map { read in
                ReadReport.Read(
                    person: "\(read.person)", personName: names[read.person],
                    patient: try node.reference(ofSubject: read.subject),
                    patientName: patients[read.subject], reasons: read.reasons.map(\.rawValue),
                    receipts: read.receipts, records: read.records, patients: read.patients)
            }, openings: try await openings(in: findings), failedLogIns: failures,
            omittedReads: findings.reads.count - found.count,
            omittedFailedLogIns: findings.failedLogIns.count - failures.count)
    }

    /// The newest first. Whoever sees them leaves an audit event for each patient.
    func openings(in findings: AuditFindings, atMost limit: Int = .max) async throws
        -> [ReadReport.Opening]
    {
        let all = findings.openings.sorted { $0.value > $1.value }.prefix(limit)
        guard !all.isEmpty else { return [] }
        let patients = try await patientNames(of: all.map(\.key.subject))
        let names = try await names(of: all.map(\.key.person))
        return try all.map { opening, lastMs in
            ReadReport.Opening(
                person: "\(opening.person)", personName: names[opening.person],
                patient: try node.reference(ofSubject: opening.subject),
                patientName: patients[opening.subject], reason: opening.reason, lastMs: lastMs)
        }
    }

    /// Audits that a report lists these patients, and gives a privacy officer their names.
    private func patientNames(of subjects: [Identifier]) async throws -> [Identifier: String] {
        var known: [(subject: Identifier, row: VersionRow)] = []
        var gone: [AccessNote] = []
        for subject in Set(subjects).sorted() {
            let rows = try records.index.records(ofSubject: subject, type: "Patient")
            if let row = rows.first(where: { !$0.deleted }) {
                known.append((subject, row))
            } else {
                gone.append(AccessNote(.listing, of: subject, nil))
            }
        }
        var request = try reader.request
        request.purpose = .hoperat
        if !gone.isEmpty { try await node.access.log.keep(request, gone) }
        let traced = try await handlers.tracedPatients(known.map(\.row), call)
        guard request.caller.holds(.privacyOfficer) else { return [:] }
        return Dictionary(uniqueKeysWithValues: zip(known.map(\.subject), traced.map(\.name)))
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
