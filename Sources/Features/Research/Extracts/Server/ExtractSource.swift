import CairnKit
import FoundationEssentials
import Studies

/// Asks a member whether it would contribute to an extract now. It answers `true`, or refuses.
struct PermitQuestion: Codable, Sendable {
    static let call = "extracts.permit"

    let study: String
    /// The asking node's newest block.
    let height: UInt64
}

/// Asks a member for de-identified resources.
struct PageQuestion: Codable, Sendable {
    static let call = "extracts.page"

    /// Where a page starts.
    struct Cursor: Codable, Sendable, Equatable {
        /// The place among the extract's patients.
        var patient = 0
        /// The pseudonym of the patient's last record that was sent.
        var after = ""
    }

    let permit: PermitQuestion
    /// The extract's id.
    let extract: String
    let types: [String]
    var cursor = Cursor()
}

/// A member's answer to a `PageQuestion`.
struct ExtractPage: Codable, Sendable {
    /// NDJSON.
    let resources: Data
    /// Those whose records start on this page.
    let patients: Int
    let next: PageQuestion.Cursor?
}

/// This member's part of extracts. Only what a `Deidentifier` wrote leaves it.
final class ExtractSource: MemberCallHandler {
    /// An extract whose use is in the audit log.
    private struct Session {
        let id: [String]
        let subjects: [Identifier]
        let endMs: UInt64
    }

    /// Each takes 16 bytes for a patient.
    private static let sessionsMax = 16
    /// Longer than an extract may take. One entry in the audit log covers no later reads.
    private static let sessionMs: UInt64 = 120_000
    /// A page ends after either, well within what a call between members may take.
    private static let pageBytes = 512 << 10
    private static let pageTime = Duration.seconds(1)
    private static let blockWaitMs = 3_000

    let permits: ExtractPermits
    private let records: Records
    private let member: Identifier
    private let clock: @Sendable () -> UInt64
    private unowned let services: FeatureServices
    /// The oldest first.
    private let sessions = Mutex<[Session]>([])

    init(_ context: NodeContext) throws {
        records = context.records
        member = context.identity.member
        clock = context.clock
        permits = try ExtractPermits(context)
        services = context.services
    }

    private var studies: StudyService { services[StudyService.self] }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        switch call.name {
        case PermitQuestion.call:
            _ = try await admit(try call.question(), from: call.member)
            return true
        case PageQuestion.call: return try await page(try call.question(), for: call.member)
        default: return nil
        }
    }

    /// Records an officer's decision. Only a study that this member approved can be allowed.
    func allow(_ isAllowed: Bool, _ study: Study, by officer: Caller) throws {
        guard study.approvers.contains(member) || !isAllowed else {
            throw NodeError(
                .conflict, "this member has not approved the study",
                hint: "approve it first, with `cairn study approve \(study.id)`")
        }
        try permits.set(isAllowed, for: study.id, by: officer.person, atMs: clock())
    }

    /// The study and its key, if a member may have its rows now.
    func admit(_ question: PermitQuestion, from asker: Identifier) async throws
        -> (study: Study, key: PseudonymKey)
    {
        let heads = records.committer.engine.heads
        if heads.height < question.height,
            await !heads.wait(above: question.height - 1, atMostMs: Self.blockWaitMs)
        {
            throw NodeError(.unavailable, "the member's node is catching up")
        }
        let study = try studies.study(question.study, askedBy: asker)
        guard let person = try records.state.person(study.researcher),
            try records.state.roles(of: person).contains(.researcher)
        else { throw NodeError(.forbidden, "the study is not in force at this member") }
        guard let permit = try permits.permit(of: study.id), permit.isAllowed else {
            throw NodeError(.forbidden, "the member has not allowed extracts for this study")
        }
        return (study, PseudonymKey(permit.secret))
    }

    /// Every page checks the permit and the patients' choices again.
    func page(_ question: PageQuestion, for asker: Identifier) async throws -> ExtractPage {
        let (study, key) = try await admit(question.permit, from: asker)
        for type in question.types { try ExtractRequest.require(type: type, in: study) }
        let participants = try await BlockingPool.run { try self.studies.participants(of: study) }
        let subjects = try await subjects(of: question, participants, key)
        let reader = ChartReader(
            records: records, participants: participants, key: key, nowMs: Int64(clock()))
        let end = ContinuousClock.now + Self.pageTime
        var cursor = question.cursor
        var lines = [UInt8]()
        var patients = 0
        var isFull: Bool { lines.count >= Self.pageBytes || ContinuousClock.now >= end }
        while subjects.indices.contains(cursor.patient) {
            let chart = try await reader.chart(of: subjects[cursor.patient], types: question.types)
            if let chart {
                if cursor.after.isEmpty { patients += 1 }
                for (pseudonym, row) in chart.rows where pseudonym > cursor.after {
                    if let resource = try await reader.resource(row, chart.deidentifier) {
                        lines += resource.bytes + [0x0a]
                    }
                    cursor.after = pseudonym
                    if isFull {
                        return ExtractPage(resources: Data(lines), patients: patients, next: cursor)
                    }
                }
            }
            cursor = PageQuestion.Cursor(patient: cursor.patient + 1)
            if isFull { break }
        }
        let next = subjects.indices.contains(cursor.patient) ? cursor : nil
        return ExtractPage(resources: Data(lines), patients: patients, next: next)
    }

    /// The extract's patients. Its first page records the use of their data.
    private func subjects(
        of question: PageQuestion, _ participants: Participants, _ key: PseudonymKey
    ) async throws -> [Identifier] {
        let id = ["\(participants.study.id)", question.extract] + question.types
        let nowMs = clock()
        if let known = sessions.withLock({ $0.first { $0.id == id && nowMs < $0.endMs } }) {
            return known.subjects
        }
        guard question.cursor == PageQuestion.Cursor() else {
            throw NodeError(.conflict, "the member's node no longer knows this extract")
        }
        let subjects = try await BlockingPool.run {
            participants.subjects.map { (key.rank($0), $0) }.sorted(by: <).map(\.1)
        }
        try await studies.recordUse(
            of: participants, query: .sha256(Array(question.extract.utf8)), isExport: true)
        let session = Session(id: id, subjects: subjects, endMs: nowMs + Self.sessionMs)
        sessions.withLock { $0 = $0.suffix(Self.sessionsMax - 1) + [session] }
        return subjects
    }
}

/// For which studies this member's officers allow extracts, and each study's pseudonym key.
final class ExtractPermits: Sendable {
    struct Permit: Codable, Sendable {
        /// Outlives a stop, so that a later extract has the same pseudonyms.
        let secret: Data
        let isAllowed: Bool
        /// Who decided last, and when.
        let officer: String
        let atMs: UInt64
    }

    static let declaration = StoreDeclaration("study-extracts")

    private let permits: FeatureStore<Permit>

    init(_ context: NodeContext) throws { permits = try FeatureStore(Self.declaration, context) }

    func permit(of study: Identifier) throws -> Permit? { try permits.read(study) }

    func set(_ isAllowed: Bool, for study: Identifier, by officer: Identifier, atMs: UInt64) throws
    {
        try permits.update(study) { permit in
            permit = Permit(
                secret: permit?.secret ?? Data((0..<32).map { _ in UInt8.random(in: 0...255) }),
                isAllowed: isAllowed, officer: "\(officer)", atMs: atMs)
        }
    }
}
