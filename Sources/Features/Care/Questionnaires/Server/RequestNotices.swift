import CairnKit

/// Notifies patients of questionnaire requests, and clinicians of the outcome. `about` is
/// `Task/id`.
struct RequestNotices: UrgentNoticeSource {
    private static let asked = kind(
        "asked", "You are asked to fill in a questionnaire", isAwaited: true)
    private static let answered = kind("answered", "A patient answered your questionnaire")
    private static let critical = kind(
        "critical", "A patient reported a critical value", isAwaited: true)
    private static let declined = kind("declined", "A patient declined your questionnaire")
    static let kinds = [asked, answered, critical, declined]

    /// How long a critical answer stays at the top of the inbox, like a result on the home page.
    private static let criticalMs = Duration.days(7).signedMs
    /// The newest notices of each kind that asks for nothing. The charts have all answers.
    private static let newsMax = 200

    private static func kind(_ name: String, _ headline: String, isAwaited: Bool = false)
        -> Notice.Kind
    {
        Notice.Kind("questionnaire-\(name)", isAwaited: isAwaited, headline: headline) {
            "\(headline.lowercased()); see the console: \(path($0))"
        }
    }

    private static func path(_ task: String) -> String {
        PatientRequest.path(String(task.trimmingPrefix("Task/")))
    }

    func noticesByRecord(for reader: RecordReader) throws -> [Identifier: Notice] {
        var notices = [Identifier: Notice]()
        func add(
            _ kind: Notice.Kind, _ criteria: SearchQuery.Pairs,
            where isMeant: (FoundRecord) -> Bool = { _ in true }
        ) throws {
            let all = [PatientRequest.criterion, ("_sort", "-_lastUpdated")] + criteria
            let limit = kind.isAwaited ? .max : Self.newsMax
            for found in try QuestionnaireHandler.own("Task", all, atMost: limit, reader)
            where isMeant(found) {
                let row = found.row
                notices[row.record] = Notice(
                    kind: kind, atMs: UInt64(clamping: row.lastUpdatedMs), about: row.reference)
            }
        }
        let caller = reader.request.caller
        let own = try reader.request.own.filter { try !reader.access.isDeceased(subject: $0) }
        if !own.isEmpty {
            try add(Self.asked, [("status", "requested")]) {
                $0.data.subject.map(own.contains) == true
            }
        }
        guard !QuestionnairesFeature.clinicians.isDisjoint(with: caller.roles) else {
            return notices
        }
        let practitioners = try reader.records.resources("Practitioner", ofPerson: caller.person)
        let names =
            [("requester:identifier", "\(Records.personSystem)|\(caller.person)")]
            + practitioners.map { ("requester", $0.reference) }
        let sinceMs = Int64(clamping: reader.access.clock()) - Self.criticalMs
        let recent = ("_lastUpdated", "gt" + Instant.format(sinceMs))
        for name in names {
            try add(Self.declined, [name, ("status", "rejected")])
            try add(Self.answered, [name, ("status", "completed")])
            try add(Self.critical, [name, ("status", "completed"), ("priority", "stat"), recent])
        }
        return notices
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        Array(try noticesByRecord(for: reader).values)
    }

    func address(of notice: Notice) -> String? {
        Self.kinds.contains(notice.kind) ? Self.path(notice.about) : nil
    }
}
