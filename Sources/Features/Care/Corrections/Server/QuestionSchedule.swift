import CairnKit

/// Schedules the requests to another member for its corrections. Times are milliseconds since 1970.
///
/// A correction is a write on the ledger, but its member reports it only after this member's reads
/// have been reported there. So each write triggers a few requests at growing intervals, which then
/// stop.
struct QuestionSchedule {
    /// The shortest time between two requests.
    static let pauseMs: UInt64 = 2_000
    /// A version may become visible, and a read may be reported, this long after its timestamp.
    static let overlapMs = Duration.minutes(1).ms
    /// A member is asked for everything this often, in case reads were reported later than that.
    static let fullQuestionMs = Duration.minutes(10).ms

    private(set) var dueMs: UInt64 = 0
    private var intervalMs = pauseMs
    private var answeredMs: UInt64 = 0
    /// When the member last reported all its corrections.
    private var fullMs: UInt64 = 0

    /// The time from which corrections are requested; `nil` for all.
    func sinceMs(at nowMs: UInt64) -> UInt64? {
        fullMs + Self.fullQuestionMs <= nowMs ? nil : answeredMs - Self.overlapMs
    }

    /// The member has written records.
    mutating func noteWrite() {
        dueMs = 0
        intervalMs = Self.pauseMs
    }

    /// Notes that the member has answered the request made at that time.
    mutating func noteAnswer(at nowMs: UInt64) {
        if sinceMs(at: nowMs) == nil { fullMs = nowMs }
        answeredMs = nowMs
        let rests = intervalMs >= Self.overlapMs
        dueMs = rests ? fullMs + Self.fullQuestionMs : nowMs + intervalMs
        intervalMs = min(intervalMs * 2, Self.overlapMs)
    }
}
