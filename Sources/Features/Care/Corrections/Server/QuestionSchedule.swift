import CairnKit

/// When another member is asked for its corrections. Times are milliseconds since 1970.
///
/// A correction is a write on the ledger, but its member tells of it only once our reads have been
/// reported there. So each write is followed by a few questions at growing intervals, and then
/// there is silence.
struct QuestionSchedule {
    /// The shortest time between two questions.
    static let pauseMs: UInt64 = 2_000
    /// Versions become visible, and reads are reported, this much later than their time says.
    static let overlapMs = Duration.minutes(1).ms
    /// A member is asked for everything this often, in case reads were reported later than that.
    static let fullQuestionMs = Duration.minutes(10).ms

    private(set) var dueMs: UInt64 = 0
    private var intervalMs = pauseMs
    private var answeredMs: UInt64 = 0
    /// When the member last told of everything.
    private var fullMs: UInt64 = 0

    /// From when on corrections are asked for; `nil` for all.
    func sinceMs(at nowMs: UInt64) -> UInt64? {
        fullMs + Self.fullQuestionMs <= nowMs ? nil : answeredMs - Self.overlapMs
    }

    /// The member has written records.
    mutating func noteWrite() {
        dueMs = 0
        intervalMs = Self.pauseMs
    }

    /// The member has answered a question of that time.
    mutating func noteAnswer(at nowMs: UInt64) {
        if sinceMs(at: nowMs) == nil { fullMs = nowMs }
        answeredMs = nowMs
        let rests = intervalMs >= Self.overlapMs
        dueMs = rests ? fullMs + Self.fullQuestionMs : nowMs + intervalMs
        intervalMs = min(intervalMs * 2, Self.overlapMs)
    }
}
