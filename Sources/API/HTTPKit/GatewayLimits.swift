import KeyValue
package import NIOCore

/// Every bound of the HTTP surface, in one place, each with its reason.
package enum GatewayLimits {
    // MARK: Connections

    /// The listen backlog, sized for a hospital's morning burst.
    package static let backlog = 1_024
    /// Open connections at once, at some 30 KB each; more wait in the backlog.
    package static let connectionsMax = 1_024
    /// Open connections beyond which the one that has been idle longest is closed for a new one, so
    /// that silent ones never fill the places.
    package static let connectionsComfortable = 896
    /// Connections of other members' nodes: each keeps a few, and a relayed tunnel takes two.
    package static let peerConnectionsMax = 1_024
    /// Like `connectionsComfortable`, for peer connections.
    package static let peerConnectionsComfortable = 960
    /// Idle time after which a connection is closed, also one that trickles its headers.
    package static let idleTimeout = TimeAmount.seconds(60)
    /// How long the rest of a body is read and thrown away after an early answer, so that the
    /// client sees the answer before the connection closes.
    package static let lingerTimeout = TimeAmount.seconds(5)

    /// How long a stopping node waits for transfers with clients and peers; most finish in time.
    static let transferGrace = TimeAmount.seconds(5)

    // MARK: Heads

    /// All header fields together: a stamp (8 KiB at most), a signature and a token, with room.
    package static let headerBytesMax = 48 * 1024
    /// Header fields: ours are some 20.
    package static let headerFieldsMax = 100
    /// Path and query: long searches go by POST to `_search`.
    package static let targetBytesMax = 16 * 1024
    /// Media types that are kept with a file, and `Accept` lines that are looked at.
    package static let mediaTypeBytesMax = 255
    /// Longest `Cairn-Workstation` value, which is stored with each audit event.
    static let workstationBytesMax = 64

    // MARK: Bodies

    /// One FHIR resource or bundle: as it is sent, decompressed, and converted from XML.
    package static let jsonBodyBytesMax = 32 * 1024 * 1024
    /// Memory reserved for a gzip body, as a multiple of its size: FHIR's usual compression ratio.
    static let gzipExpansionUsual = 16
    /// Smaller responses fit in one packet, so compressing them gains nothing.
    static let gzipBytesMin = 1024
    /// Larger responses ignore `_pretty`: nobody reads them, and indentation multiplies their size.
    static let prettyBytesMax = 1024 * 1024
    /// Items with their contents, for the ledger API.
    package static let submitBodyBytesMax = 16 * 1024 * 1024
    /// Items of one submission.
    package static let submitItemsMax = 8_192
    /// Blocks, or timestamps, of one answer.
    package static let pageItemsMax = 100
    /// Transactions of one answer: a block may hold some ten thousand.
    package static let pageTransactionsMax = 500
    /// The form of a POST search: 200 parameters.
    package static let formBodyBytesMax = 64 * 1024
    /// Asking for a token takes an empty object.
    package static let tokenBodyBytesMax = 4 * 1024
    /// A FHIR Consent, which names as many records as an intent has writes.
    package static let consentBodyBytesMax = 1024 * 1024
    /// A record's name and a sealing card, of some 2 KB.
    package static let releaseBodyBytesMax = 16 * 1024
    /// A Subscription, with an address and a credential of 2 KiB each, or an operation's input.
    package static let subscriptionBodyBytesMax = 16 * 1024
    /// A record's name and its classes.
    package static let labelBodyBytesMax = 1024
    /// A file that may be answered inside JSON, as base64.
    package static let embeddedFileBytesMax = 32 * 1024 * 1024
    /// Request bodies in memory at once, enough for two of the largest. Parsing multiplies their
    /// size, so this bounds the peak. Each person gets at most half, as do all anonymous clients.
    package static let bodyBudgetBytes = 64 * 1024 * 1024
    /// Large responses in memory at once; building one takes a few times its size. Each person gets
    /// at most half, which fits the largest proof.
    static let answerBudgetBytes = MemoryProfile.scaled(256 * 1024 * 1024)
    /// How much of a large response must be sent within the idle timeout: 1 KB a second, which even
    /// the slowest network manages.
    static let sliceBytes = 64 * 1024
    /// The polling interval while a response waits for memory.
    static let answerPauseMs = 20
    /// Estimated size of one entry in an audit list, with the records that it names.
    package static let listedReadBytes = 512
    /// Memory for concurrent uploads, one pack each: no more than the vault has slots for.
    static let fileBudgetBytes = MemoryProfile.scaled(16 * fileBytes)
    /// What one upload is charged against that budget.
    static let fileBytes = 8 * 1024 * 1024
    /// How long an upload waits for another to finish; shorter than the idle timeout.
    static let fileWaitSeconds = 45
    /// Files up to this size are not charged.
    static let smallFileBytes = 128 * 1024
    /// Bodies up to this size are not counted: the number of connections bounds them.
    static let uncountedBodyBytes = 16 * 1024
    /// How long a body waits for room; shorter than the idle timeout.
    package static let budgetWaitSeconds = 20
    /// Most bodies waiting for memory, at most half per person; further ones are refused at once.
    static let budgetWaitersMax = 256
    /// How long one body in memory may take to arrive: 32 MiB at 1 Mbit/s. Files are not bound by
    /// it.
    static let bodySecondsMax: UInt64 = 300

    /// One member's fragments in memory at once, on their way to the disk or from it: two of the
    /// largest, or some thirty usual ones.
    package static let fragmentBudgetBytes = 72 * 1024 * 1024
    /// What one member's nodes may share with this one at once: four calls, each with a message of
    /// 16 MiB or an answer of that size.
    package static let sharingBudgetBytes = 64 * 1024 * 1024

    // MARK: Observability

    /// Label combinations that are kept; a mistake in labels must not take the memory.
    static let metricSeriesMax = 4_096
    /// A log file is rotated at this size.
    static let logFileBytesMax = 32 * 1024 * 1024
    /// Rotated log files that are kept besides the current one.
    static let logFilesKept = 4
}
