package import CairnKit

/// Another member's status and usage, for other features.
package struct MemberFigures: Codable, Sendable {
    /// Since the newest status of any of its nodes; `nil` if none has come since startup.
    package let ageSeconds: UInt64?
    /// From that status, unless the node is silent.
    package let cpuPercent, memoryBytes, blocksBehind: UInt64?
    /// From that status.
    package let storageUsedBytes: UInt64?
    /// Over all months; `nil` until the whole chain is counted.
    package let transactions, recordBytes: UInt64?

    /// The time limit for counting, short enough for a page load. The next call resumes the count.
    private static let countingTime = Duration.seconds(1)

    /// It blocks on the disk.
    package init(of member: Identifier, at node: CairnNode) throws {
        let newest = try Self.newestStatus(of: member, at: node)
        let age = newest.map { ContinuousClock.now - $0.heard }
        let live = age.flatMap { $0 > StatusTable.silence ? nil : newest?.status }
        ageSeconds = age.map { UInt64(clamping: $0.components.seconds) }
        cpuPercent = live?.cpuPercent
        memoryBytes = live?.memoryBytes
        blocksBehind = live?.blocksBehind
        storageUsedBytes = newest?.status.storageUsedBytes

        let head = node.engine.head.tip.height
        let tally = try node.usage.count(through: head, atMost: Self.countingTime)
        let sum = tally.months.values.compactMap { $0["\(member)"] }
            .reduce(into: Usage()) { $0.add($1) }
        transactions = tally.next > head ? sum.transactions : nil
        recordBytes = tally.next > head ? sum.recordBytes : nil
    }

    /// When the newest status of any of the member's nodes came; `nil` if none has since startup.
    package static func lastHeard(of member: Identifier, at node: CairnNode) throws
        -> ContinuousClock.Instant?
    {
        try newestStatus(of: member, at: node)?.heard
    }

    private static func newestStatus(of member: Identifier, at node: CairnNode) throws
        -> StatusTable.Entry?
    {
        let table = node.statuses.table
        return try node.statuses.nodesInService().filter { $0.member == member }
            .compactMap { table.entries[$0.id] }.max { $0.heard < $1.heard }
    }
}
