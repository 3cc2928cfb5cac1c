import CairnKit
import FoundationEssentials

/// What this node's audit log has under one break-glass access.
struct EmergencyReads: Sendable {
    /// The patients who were found or read.
    private(set) var subjects: Set<Identifier> = []
    private(set) var opened: Set<Identifier> = []
    private(set) var exported: Set<Identifier> = []
    private(set) var listed: Set<Identifier> = []
    /// The number of the last audit event that was looked at.
    private var last: UInt64 = 0

    /// Audit events that are in memory at once.
    private static let receiptsAtOnce = 4_096
    /// Reading a day of the log blocks, so it has a thread of its own.
    private static let thread = SerialThread("cairn.review")

    static func find(
        _ entry: WireEmergencyState, _ access: AccessControl
    ) async throws -> EmergencyReads {
        try await withTaskExecutorPreference(thread) { try await scan(entry, access) }
    }

    /// Reads on until a patient is known.
    func continued(
        _ entry: WireEmergencyState, _ access: AccessControl
    ) async throws -> EmergencyReads {
        try await withTaskExecutorPreference(Self.thread) {
            try await Self.scan(entry, access, after: self)
        }
    }

    private static func scan(
        _ entry: WireEmergencyState, _ access: AccessControl, after known: Self? = nil
    ) async throws -> EmergencyReads {
        let log = access.log
        let ids = Set(access.emergencies.groups.ids(with: entry).map(\.bytes.field))
        var reads = known ?? EmergencyReads()
        reads.last = max(reads.last, try log.count(beforeMs: min(entry.event.atMs, entry.sinceMs)))
        // Another member may report its reads late.
        let end = try log.count(beforeMs: entry.sinceMs + 2 * Emergencies.lastsMs)
        while reads.last < end, known == nil || reads.subjects.isEmpty {
            try Task.checkCancellation()
            let receipts = try log.receipts(after: reads.last, limit: receiptsAtOnce)
            guard let newest = receipts.last else { break }
            for receipt in receipts where ids.contains(receipt.basis) { reads.add(receipt) }
            reads.last = newest.number
        }
        return reads
    }

    private mutating func add(_ receipt: WireAccessReceipt) {
        if let subject = Identifier(receipt.subject) { subjects.insert(subject) }
        let records = receipt.records.compactMap { Identifier($0) }
        switch AccessNote.Kind(rawValue: receipt.kind) {
        case .opening: opened.formUnion(records)
        case .export: exported.formUnion(records)
        case .listing: listed.formUnion(records)
        default: break
        }
    }
}
