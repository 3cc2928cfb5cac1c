import CairnKit
import Consent
import ReleasesContract

/// Finds out what explains a read, and what ties its reader has to the patient. It remembers what
/// it has looked up, so it serves for a moment only.
struct ReadJudge {
    /// What an audit event says by itself.
    enum Standing {
        case justified
        /// The reader was on the treating team, perhaps unnamed, or did desk work.
        case onTeam
        case stranger
    }

    /// Care explains the reads of so many days before and after.
    private static let careDays = 30
    /// A chart with fewer records is read faster as a whole.
    private static let longChartFrom = 256
    /// Versions of one visit that are looked at: some systems write one with each message.
    private static let formerMax = 64
    private static let deskTypes: Set = [
        "Account", "Appointment", "ChargeItem", "Coverage", "Encounter", "Invoice", "Patient",
    ]

    private let access: AccessControl
    /// The authors of transactions. One bundle's transaction may be large and about many patients.
    private var signers: [Digest: Identifier] = [:]
    /// By consent, whether it is for all staff.
    private var general: [Digest: Bool] = [:]
    private var readers: [Identifier: InsiderReport.Party] = [:]
    private var patients: [Identifier: InsiderReport.Party] = [:]

    private var records: Records { access.records }
    private var index: RecordIndex { access.records.index }

    init(_ access: AccessControl) { self.access = access }

    // MARK: The audit event

    mutating func standing(of event: WireAccessReceipt) throws -> Standing {
        if WaitingWork.explains(event) { return .justified }
        if try isAgreed(event) {
            guard let id = Digest(event.basis) else { return .justified }
            let isGeneral = try general[id] ?? isForAll(consent: id)
            general[id] = isGeneral
            if !isGeneral { return .justified }
        } else if event.rule == AccessStep.relationship.rawValue, OpeningReason(event) == nil {
            // The access decision knew who was on duty at the time; today's records may not.
            return .onTeam
        }
        return try isDeskWork(event) ? .onTeam : .stranger
    }

    /// Whether a read rests on a consent, or on something that explains as much.
    private func isAgreed(_ event: WireAccessReceipt) throws -> Bool {
        if event.rule == AccessStep.consent.rawValue { return true }
        guard let basis = Digest(event.basis) else { return false }
        // What another member says of who treats a patient.
        if event.rule == AccessStep.relationship.rawValue {
            return try access.state.basis(basis) != nil
        }
        // A release: those whom the member asks agreed to what one person got.
        guard event.rule == AccessStep.share.rawValue else { return false }
        return try access.state.overlay.value(.release(basis)) != nil
    }

    /// Whether a clerk read only what the desks work with, which needs no relationship.
    private func isDeskWork(_ receipt: WireAccessReceipt) throws -> Bool {
        let roles = receipt.roles.compactMap(Role.init(rawValue:))
        guard roles.filter(Role.recordAuthors.contains) == [.registrationClerk],
            receipt.kind != AccessNote.Kind.export.rawValue, !receipt.records.isEmpty
        else { return false }
        return try receipt.records.allSatisfy { id in
            let row = try Identifier(id).flatMap { try records.index.current(record: $0) }
            return row.map { Self.deskTypes.contains($0.type) } == true
        }
    }

    /// Whether a consent is for all staff, or all of them with a role: it does not say why one of
    /// them read. Nor does one that ended, for its terms are gone.
    private func isForAll(consent id: Digest) throws -> Bool {
        // By the id of a release, people agreed to what one of them got.
        guard let opened = try access.state.basis(id)?.opened else { return false }
        guard let terms = try access.consents.keystore.shareTerms(opened.terms),
            let rule = AccessRule(id, opened, terms)
        else { return true }
        switch rule.provision.whom {
        case .anyone, .staff: return true
        case .role(let role, _): return Role.recordAuthors.contains(role)
        case .people, .attribute, .team: return false
        }
    }

    // MARK: Care

    /// The reader's ties to the patient; `nil` if the records show that the reader cares for her.
    ///
    /// - Parameter written: the records that were written since the read was last judged, which are
    ///   then the only ones to be read.
    /// - Throws: as `ties(of:)` does.
    mutating func ties(ifUnexplained read: DailyRead, written: Set<Identifier>? = nil) async throws
        -> [InsiderReport.Reason]?
    {
        if try isAssigned(read) { return nil }
        let sinceMs = Duration.days(read.day - Self.careDays).signedMs
        // Nobody here wrote copies, whose blocks a node that began with a snapshot may lack.
        let recent = try chart(of: read.subject, sinceMs: sinceMs, only: written).filter {
            $0.data.subject == read.subject && $0.data.share == nil && !$0.row.isPrivate
                && $0.row.lastUpdatedMs >= sinceMs
        }
        for found in recent {
            if try isAuthor(read, of: found.row.record) { return nil }
        }
        for found in recent {
            if try await wasNamed(read, in: found.row, sinceMs: sinceMs) { return nil }
        }
        return try await ties(of: read)
    }

    /// At least the records of a chart that were written since a time.
    private func chart(of subject: Identifier, sinceMs: Int64, only some: Set<Identifier>?) throws
        -> [FoundRecord]
    {
        if let some { return try some.compactMap { try index.found(record: $0) } }
        guard try index.count(ofSubject: subject) >= Self.longChartFrom else {
            return try index.found(ofSubject: subject)
        }
        return try index.lastWritten(about: subject, sinceMs: sinceMs, limit: .max)
    }

    /// Whether the chart names the reader, or a place at which the reader worked that day.
    private func isAssigned(_ read: DailyRead) throws -> Bool {
        // Whoever prepares a visit reads before it begins.
        for last in [read.day, read.day + Self.careDays] {
            let treatment = try index.treatment(
                of: read.subject, by: read.person, atMs: Duration.days(last + 1).signedMs - 1,
                afterMs: Duration.days(Self.careDays).signedMs, isNamed: true)
            if treatment != nil { return true }
        }
        let ms = Duration.days(read.day + 1).signedMs - 1
        let registration = try index.registration(
            of: read.subject, with: read.person, atMs: ms, afterMs: 0, isNamed: true)
        if registration != nil { return true }
        return try index.currentVisits(of: read.subject, atMs: ms).contains {
            try index.staff(of: $0, atMs: ms).contains(read.person)
        }
    }

    private mutating func isAuthor(_ read: DailyRead, of record: Identifier) throws -> Bool {
        for (row, place) in try index.places(of: record)
        where abs(CivilDate.dayNumber(ms: row.lastUpdatedMs) - read.day) <= Self.careDays {
            let author =
                try signers[place.transaction]
                ?? records.reader.written(place.transaction)?.intent.author
            signers[place.transaction] = author
            if author == read.person { return true }
        }
        return false
    }

    /// Whether a visit, an appointment, a team or an order named the reader in a version that was
    /// replaced since a time, and their part had not ended before. Patients stay away from whom
    /// they had an appointment with, and others take over.
    private func wasNamed(_ read: DailyRead, in newest: VersionRow, sinceMs: Int64) async throws
        -> Bool
    {
        guard newest.version > 1, CareParticipant.places[newest.type] != nil else { return false }
        let versions = try index.history(record: newest.record)
        let replaced = zip(versions, versions.dropFirst())
            .filter { next, _ in next.lastUpdatedMs >= sinceMs }
            .map { _, row in row }.filter { !$0.deleted }
        for row in replaced.prefix(Self.formerMax) {
            // What does not open excuses nobody, and keeps no report back.
            let resource: JSONView? = await FailureLog.attempt("reading an earlier visit") {
                let stored = try await records.open(row, for: .oversight, isDecided: true)
                return try stored.sidecar.patient == read.subject ? stored.parsed() : nil
            }
            guard let resource else { continue }
            let treating = TreatmentMark.treating(
                by: resource, read.subject, writtenMs: row.lastUpdatedMs, fromMs: sinceMs)
            for who in treating where who.isNamed {
                if try index.isMeant(read.person, by: who, atMs: row.lastUpdatedMs) { return true }
            }
        }
        return false
    }

    // MARK: Ties

    /// The reader's ties to the patient; `nil` if the reader is the patient.
    ///
    /// - Throws: `NodeError.unavailable` if a record about one of them cannot be read now.
    mutating func ties(of read: DailyRead) async throws -> [InsiderReport.Reason]? {
        if readers[read.person] == nil {
            let reader = try await party(ofPerson: read.person)
            readers[read.person] = reader
        }
        if patients[read.subject] == nil {
            let patient = try await party(ofSubject: read.subject)
            patients[read.subject] = patient
        }
        guard let reader = readers[read.person], let patient = patients[read.subject],
            patient.person != read.person
        else { return nil }
        return patient.ties(to: reader)
    }

    /// Somebody who reads: what they are as staff, and as a patient.
    private func party(ofPerson person: Identifier) async throws -> InsiderReport.Party {
        let rows = try ["Practitioner", "Patient"].flatMap {
            try records.resources($0, ofPerson: person)
        }
        return try await party(of: rows, person)
    }

    private func party(ofSubject subject: Identifier) async throws -> InsiderReport.Party {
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
            } catch let error as NodeError where [.gone, .damaged].contains(error.code) {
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
    /// The search parameters of the elements that `add` reads.
    static let parameters: Set<String> = ["_security", "address", "family", "identifier"]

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
