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
    /// How many more entries there are than are listed.
    let omittedReads, omittedOpenings, omittedFailedLogIns: Int?

    /// What a reader must know about the entries that are left out.
    var omissions: [String] {
        let shorter = "choose a shorter period"
        let lists: [(count: Int?, what: String, hint: String)] = [
            (omittedReads, "suspicious reads", shorter),
            (omittedOpenings, "chart openings", "ask for more with --openings"),
            (omittedFailedLogIns, "kinds of failed login", shorter),
        ]
        return lists.compactMap { list in
            guard let count = list.count, count > 0 else { return nil }
            return "\(count) more \(list.what) are not shown; \(list.hint)"
        }
    }
}

extension AccessLogHandler {
    private static let reportedMax = 1_000

    /// How far back a report is asked to go.
    func reportedDays() throws -> UInt64 {
        guard let text = try parameters.value("days") else { return ReadReview.daysUsual }
        guard let days = UInt64(text), ReadReview.days.contains(days) else {
            throw NodeError(.badRequest, "days must be a number from 1 to 31")
        }
        return days
    }

    /// The beginning of a period, in ms since 1970.
    func start(ofLast days: UInt64) -> UInt64 {
        let now = clock()
        return now - min(now, Duration.days(days).ms)
    }

    /// GET /api/v1/access/report: whoever sees it leaves a receipt for each patient in it.
    func accessReport() async throws -> ReadReport {
        let parameters = try parameters
        try parameters.requireOnly(["days", "openings"])
        guard let openingsMax = Int(parameters.value("openings") ?? "\(ListPage.rowsMax)"),
            openingsMax >= 0
        else { throw NodeError(.badRequest, "openings must be a whole number from 0") }
        let sinceMs = start(ofLast: try reportedDays())
        let findings = try await node.findings()
        let allReads = findings.reads.suspicions(sinceMs: sinceMs)
        let allOpenings = findings.openings(sinceMs: sinceMs)
        let allFailures = findings.failedLogIns(sinceMs: sinceMs)
        let reads = try await named(reads: Array(allReads.prefix(Self.reportedMax)))
        let openings = try await named(openings: Array(allOpenings.prefix(openingsMax)))
        let failures = try await named(failures: Array(allFailures.prefix(Self.reportedMax)))
        return ReadReport(
            reads: reads, openings: openings, failedLogIns: failures,
            omittedReads: allReads.count - reads.count,
            omittedOpenings: allOpenings.count - openings.count,
            omittedFailedLogIns: allFailures.count - failures.count)
    }

    /// Whoever sees them leaves an audit event for each patient.
    func named(reads: [InsiderReport.Suspicion]) async throws -> [ReadReport.Read] {
        let patients = try await patientNames(of: reads.map(\.subject))
        let names = try await names(of: reads.map(\.person))
        return try reads.map { read in
            ReadReport.Read(
                person: "\(read.person)", personName: names[read.person],
                patient: try node.reference(ofSubject: read.subject),
                patientName: patients[read.subject], reasons: read.reasons.map(\.rawValue),
                receipts: read.receipts, records: read.records, patients: read.patients)
        }
    }

    /// Whoever sees them leaves an audit event for each patient.
    func named(openings: [AuditFindings.Opening]) async throws -> [ReadReport.Opening] {
        let patients = try await patientNames(of: openings.map(\.subject))
        let names = try await names(of: openings.map(\.person))
        return try openings.map { opening in
            ReadReport.Opening(
                person: "\(opening.person)", personName: names[opening.person],
                patient: try node.reference(ofSubject: opening.subject),
                patientName: patients[opening.subject], reason: opening.reason,
                lastMs: opening.lastMs)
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

    func named(failures: [AuditFindings.Failures]) async throws -> [ReadReport.FailedLogIns] {
        let names = try await names(of: failures.compactMap(\.attempts.person))
        return failures.map { tally in
            let attempts = tally.attempts
            return ReadReport.FailedLogIns(
                method: attempts.method.rawValue, address: attempts.address,
                person: attempts.person?.description,
                personName: attempts.person.flatMap { names[$0] }, count: tally.count,
                lastMs: tally.lastMs)
        }
    }
}
