package import CairnKit
import Consent
import ReleasesContract

/// What a privacy officer should review in the audit log.
struct AuditFindings {
    /// Failed logins that are alike.
    struct Attempts: Hashable {
        let method: FailedLogIn.Method
        let person: Identifier?
        let address: String
    }

    /// A chart that somebody opened with a reason.
    struct Opening: Hashable {
        let person, subject: Identifier
        let reason: OpeningReason
    }

    var reads: [InsiderReport.Suspicion] = []
    /// With the time of the last read.
    var openings: [Opening: UInt64] = [:]
    var failedLogIns: [Attempts: (count: Int, lastMs: UInt64)] = [:]

    fileprivate mutating func add(_ failure: FailedLogIn) {
        let attempts = Attempts(
            method: failure.method, person: failure.person, address: failure.address)
        failedLogIns[attempts] = ((failedLogIns[attempts]?.count ?? 0) + 1, failure.atMs)
    }
}

extension CairnNode {
    /// Reads since a time that a privacy officer should look at, those with the most reasons first.
    package func insiderReport(sinceMs: UInt64) async throws -> [InsiderReport.Suspicion] {
        try await findings(sinceMs: sinceMs).reads
    }

    /// Those reads, and the failed logins.
    func findings(sinceMs: UInt64) async throws -> AuditFindings {
        let review = services.all(ReadReview.self).first ?? ReadReview(access)
        return try await review.findings(sinceMs: sinceMs)
    }
}

extension AccessControl {
    private static let deskTypes: Set = [
        "Account", "Appointment", "ChargeItem", "Coverage", "Encounter", "Invoice", "Patient",
    ]

    /// Accounts for all audit events since a time, however many somebody made.
    func insiderReport(sinceMs: UInt64, _ review: ReadReview) async throws -> AuditFindings {
        var findings = AuditFindings()
        var report = InsiderReport()
        let firstDay = UInt64(CivilDate.dayNumber(ms: sinceMs))
        var care = Care(records, review.authors, firstDay: firstDay)
        var general: [Digest: Bool] = [:]
        let earlier = try log.count(beforeMs: sinceMs)
        let listings = try review.review(fromDay: firstDay) { read in
            try care.evidence(for: read)
        } visit: { event in
            let failure = FailedLogIn(event)
            let reason = OpeningReason(event)
            var receipt = event
            try explain(&receipt)
            var need = ReadReview.Need.never
            let isOpen = try InsiderReport.mayReport(receipt) { subject, person, day in
                need = .withoutCare
                return try care.isOf(subject, by: person, day: day)
            }
            if isOpen || failure != nil || reason != nil { need = .always }
            guard receipt.number > earlier else { return need }
            if let failure { findings.add(failure) }
            if let reason, let person = Identifier(receipt.person),
                let subject = Identifier(receipt.subject)
            {
                findings.openings[.init(person: person, subject: subject, reason: reason)] =
                    receipt.atMs
            }
            guard isOpen else { return need }
            if receipt.rule == AccessStep.consent.rawValue, let id = Digest(receipt.basis) {
                let isGeneral = try general[id] ?? isForAll(consent: id)
                general[id] = isGeneral
                if isGeneral { receipt.rule = "" }
            }
            // The access decision knew who was on duty at the time; today's records may not.
            let isOnTeam =
                try receipt.rule == AccessStep.relationship.rawValue
                && OpeningReason(receipt) == nil || isDeskWork(receipt)
            try report.add(receipt, isOnTeam: isOnTeam) { try care.isOf($0, by: $1, day: $2) }
            return need
        }
        for event in try log.receipts(numbered: listings.events(fromDay: firstDay)) {
            report.add(bulkListing: event)
        }
        findings.openings = try findings.openings.filter { opening, lastMs in
            try opening.reason != .joined
                || !hasRecordedCare(opening.person, of: opening.subject, sinceMs: lastMs)
        }
        let (staff, patients) = try await parties(in: report)
        // Old visits are read for those alone who would be named: most reads are a mere glance.
        var asked: Set<[Identifier]> = []
        while true {
            findings.reads = report.suspicions(staff: staff, patients: patients)
            let new = findings.reads.filter {
                $0.reasons != [.bulk] && asked.insert([$0.person, $0.subject]).inserted
            }
            guard !new.isEmpty else { return findings }
            for one in new {
                guard try await care.was(of: one.subject, by: one.person) else { continue }
                report.explain(one.person, one.subject)
            }
        }
    }

    /// The readers and the patients of the reads that nothing explains.
    private func parties(in report: InsiderReport) async throws -> (
        staff: [Identifier: InsiderReport.Party], patients: [Identifier: InsiderReport.Party]
    ) {
        let evidence = InsiderEvidence(records: records)
        var staff: [Identifier: InsiderReport.Party] = [:]
        var patients: [Identifier: InsiderReport.Party] = [:]
        for (person, subject) in report.unexplained {
            if staff[person] == nil { staff[person] = try await evidence.party(ofPerson: person) }
            if patients[subject] == nil {
                patients[subject] = try await evidence.party(ofSubject: subject)
            }
        }
        return (staff, patients)
    }

    /// Gives a read the rule of an order or a consent if its basis explains as much.
    private func explain(_ receipt: inout WireAccessReceipt) throws {
        if WaitingWork.explains(receipt) { receipt.rule = AccessStep.order.rawValue }
        // What another member says of who treats a patient explains as much as a consent.
        if receipt.rule == AccessStep.relationship.rawValue,
            try Digest(receipt.basis).flatMap(state.basis) != nil
        {
            receipt.rule = AccessStep.consent.rawValue
        }
        // So does a release: those whom the member asks agreed to what one person got.
        if receipt.rule == AccessStep.share.rawValue,
            try Digest(receipt.basis).flatMap({ try state.overlay.value(.release($0)) })
                != nil
        {
            receipt.rule = AccessStep.consent.rawValue
        }
    }

    /// Whether a clerk read only what the desks work with, which needs no relationship.
    private func isDeskWork(_ receipt: WireAccessReceipt) throws -> Bool {
        let roles = receipt.roles.compactMap(Role.init(rawValue:))
        guard roles.filter(Role.recordAuthors.contains) == [.registrationClerk],
            receipt.kind != AccessNote.Kind.export.rawValue, !receipt.records.isEmpty
        else { return false }
        return try receipt.records.allSatisfy { id in
            let row = try Identifier(id).flatMap { try records.index.current(record: $0) }
            return row.map { AccessControl.deskTypes.contains($0.type) } == true
        }
    }

    /// Whether a consent is for all staff, or all of them with a role: it does not say why one of
    /// them read. Nor does one that ended, for its terms are gone.
    private func isForAll(consent id: Digest) throws -> Bool {
        // By the id of a release, people agreed to what one of them got.
        guard let opened = try state.basis(id)?.opened else { return false }
        guard let terms = try consents.keystore.shareTerms(opened.terms),
            let rule = AccessRule(id, opened, terms)
        else { return true }
        switch rule.provision.whom {
        case .anyone, .staff: return true
        case .role(let role, _): return Role.recordAuthors.contains(role)
        case .people, .attribute, .team: return false
        }
    }
}

/// Who had to do with whom: whoever treats a patient by name, or writes about them.
private struct Care {
    private let records: Records
    private let chartAuthors: ChartAuthors
    private var answers: [DailyRead: CareEvidence?] = [:]
    private let sinceMs: UInt64
    /// On which days who wrote about whom, for the charts that were read to their end.
    private var authors: [Identifier: ChartAuthors.Days] = [:]
    /// The authors of transactions. One bundle's transaction may be large and about many patients.
    private var signers: [Digest: Identifier] = [:]
    /// Whom visits and the like named before they were changed, and when: by subject.
    private var former: [Identifier: [CareParticipant: Int64]] = [:]

    /// It counts for so long before and after.
    private static let days: UInt64 = 30
    /// Some 10 MB.
    private static let signersMax = 100_000

    /// - Parameter firstDay: of the reads, since 1970, in UTC.
    init(_ records: Records, _ chartAuthors: ChartAuthors, firstDay: UInt64) {
        self.records = records
        self.chartAuthors = chartAuthors
        sinceMs = Duration.days(firstDay - min(firstDay, Care.days)).ms
    }

    /// - Parameter day: since 1970, in UTC.
    mutating func isOf(_ subject: Identifier, by person: Identifier, day: UInt64) throws -> Bool {
        try evidence(for: DailyRead(subject: subject, person: person, day: day)) != nil
    }

    /// `nil` if the records show no care.
    mutating func evidence(for read: DailyRead) throws -> CareEvidence? {
        if let known = answers[read] { return known }
        let answer = try findCare(of: read.subject, by: read.person, day: read.day)
        answers[read] = .some(answer)
        return answer
    }

    private mutating func findCare(of subject: Identifier, by person: Identifier, day: UInt64)
        throws -> CareEvidence?
    {
        // Whoever prepares a visit reads before it begins.
        for last in [day, day + Care.days] {
            let treatment = try records.index.treatment(
                of: subject, by: person,
                atMs: Duration.days(last + 1).signedMs - 1,
                afterMs: Duration.days(Care.days).signedMs, isNamed: true)
            if treatment != nil { return .assignment }
        }
        if try isOnWard(of: subject, person, day: day) { return .assignment }
        func isAuthor(_ days: ChartAuthors.Days) -> Bool {
            days[person, default: [:]].keys.contains { max($0, day) - min($0, day) <= Care.days }
        }
        if let known = authors[subject] { return isAuthor(known) ? .authorship : nil }
        if signers.count > Care.signersMax { signers = [:] }
        let found = try chartAuthors.days(
            about: subject, sinceMs: sinceMs, signers: &signers, until: isAuthor)
        if isAuthor(found) { return .authorship }
        authors[subject] = found
        return nil
    }

    /// Whether a person was assigned to a place at which the patient was that day.
    private func isOnWard(of subject: Identifier, _ person: Identifier, day: UInt64) throws -> Bool
    {
        let ms = Duration.days(day + 1).signedMs - 1
        return try records.index.currentVisits(of: subject, atMs: ms).contains {
            try records.index.staff(of: $0, atMs: ms).contains(person)
        }
    }

    /// The same by what was said until lately: patients stay away from whom they had an appointment
    /// with, and others take over.
    mutating func was(of subject: Identifier, by person: Identifier) async throws -> Bool {
        if former[subject] == nil {
            former[subject] = try await InsiderEvidence(records: records)
                .former(treating: subject, sinceMs: sinceMs)
        }
        return try former[subject, default: [:]].contains { who, atMs in
            try records.index.isMeant(person, by: who, atMs: atMs)
        }
    }
}

/// Reads what the records say about the people in a report.
private struct InsiderEvidence {
    let records: Records
    private var index: RecordIndex { records.index }

    /// Versions of one visit that are looked at: some systems write one with each message.
    private static let formerMax = 64

    /// Whom visits, appointments, teams and orders named in versions that others followed since a
    /// time, with when it was said. Whose part had ended before that time is left out.
    func former(
        treating subject: Identifier, sinceMs: UInt64
    ) async throws -> [CareParticipant: Int64] {
        var former: [CareParticipant: Int64] = [:]
        let current = try CareParticipant.places.keys.flatMap {
            try index.records(ofSubject: subject, type: $0)
        }
        for newest in current where newest.version > 1 {
            guard try index.found(record: newest.record)?.data.share == nil else { continue }
            let versions = try index.history(record: newest.record)
            let replaced = zip(versions, versions.dropFirst())
                .filter { next, _ in UInt64(clamping: next.lastUpdatedMs) >= sinceMs }
                .map { _, row in row }.filter { !$0.deleted }
            for row in replaced.prefix(Self.formerMax) {
                // What does not open excuses nobody, and keeps no report back.
                let resource: JSONView? = await FailureLog.attempt("reading an earlier visit") {
                    let stored = try await records.open(row, for: .oversight, isDecided: true)
                    return try stored.sidecar.patient == subject ? stored.parsed() : nil
                }
                guard let resource else { continue }
                let treating = TreatmentMark.treating(
                    by: resource, subject, writtenMs: row.lastUpdatedMs,
                    fromMs: Int64(clamping: sinceMs))
                for who in treating where who.isNamed {
                    former[who] = max(former[who] ?? 0, row.lastUpdatedMs)
                }
            }
        }
        return former
    }

    /// Somebody who reads: what they are as staff, and as a patient.
    func party(ofPerson person: Identifier) async throws -> InsiderReport.Party {
        let rows = try ["Practitioner", "Patient"].flatMap {
            try records.resources($0, ofPerson: person)
        }
        return try await party(of: rows, person)
    }

    func party(ofSubject subject: Identifier) async throws -> InsiderReport.Party {
        let rows = try index.records(ofSubject: subject, type: "Patient")
        return try await party(of: rows.filter { !$0.deleted }, nil)
    }

    private func party(
        of rows: [VersionRow], _ person: Identifier?
    ) async throws -> InsiderReport.Party {
        var party = InsiderReport.Party(person: person)
        for row in rows {
            do {
                let stored = try await records.open(row, for: .oversight, isDecided: true)
                party.add(try stored.parsed())
            } catch let error as NodeError
                where [.gone, .damaged, .unavailable].contains(error.code)
            {
                // Erased, a copy that had to go, or lost: it says nothing, and the others are
                // reported.
                continue
            }
        }
        if let person = party.person, let entry = try records.state.person(person) {
            // Colleagues are in the offices, too.
            party.isStaff =
                try Identifier(entry.member) == records.committer.member
                && !records.state.roles(of: entry).isSubset(of: [.patient, .guardian])
        }
        return party
    }
}

extension InsiderReport.Party {
    /// What HL7 marks celebrities with.
    private static let publicCode = "CEL"

    /// Takes over what a Patient or a Practitioner says of itself.
    fileprivate mutating func add(_ resource: JSONView) {
        families.formUnion(resource.names.compactMap { $0.family?.lowercased() })
        for address in resource.items("address") {
            let line = address["line"]?.first?.string
            guard let line, let code = address["postalCode"]?.string else { continue }
            addresses.insert("\(line), \(code)".lowercased())
        }
        let labels = resource["meta"]?["security"]?.elements.map { $0["code"]?.string } ?? []
        if labels.contains(Self.publicCode) { isPublic = true }
        person = person ?? resource.identifiers.compactMap(\.person).first
    }
}
