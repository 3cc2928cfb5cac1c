import CairnKit

/// The bounds of bulk exports.
enum ExportLimits {
    /// Jobs that run at once. Each takes a thread and one of the index's five readers.
    static let runningMax = 2
    /// Unfinished jobs of one person, so that nobody fills the queue alone.
    static let unfinishedPerPersonMax = 4
    /// Unfinished jobs of the node; a client should not wait behind more.
    static let unfinishedMax = 64
    /// Jobs kept for one person, which bounds their disk space. The oldest finished one gives way.
    static let keptPerPersonMax = 16
    /// How long a finished job is kept: a nightly export can be fetched the next day.
    static let lifetimeMs = Duration.days(1).ms
    /// How often expired jobs are removed.
    static let sweepInterval = Duration.seconds(1)
    /// The wait before a job reads. A write gets its `lastUpdated` before it is indexed, and those
    /// in flight at `transactionTime` would be in neither this export nor the next one.
    static let startDelay = Duration.seconds(1)
    /// How long a job waits for records that are being filed under their patients.
    static let filingWait = Duration.seconds(60)
    /// Searches in `_typeFilter`; each runs once for each page.
    static let filtersMax = 100
    /// Resources in one file. A download decides on and audits all of them before its first byte,
    /// and must fit the audit rate limit of callers who are not staff.
    static let fileResourcesMax = 10_000
    /// Lines are sent in pieces of about this size.
    static let chunkBytes = 1 << 20
    /// Records that are decided on and audited together.
    static let pageRows = 250
    /// Patients in one query, whose records are collected again for each page.
    static let querySubjectsMax = 100
    /// How long a job waits when the requester has reached the audit rate limit.
    static let auditPause = Duration.seconds(5)
    /// A kick-off body: room for some 10,000 `patient` parameters.
    static let bodyBytesMax = 1 << 20
}
