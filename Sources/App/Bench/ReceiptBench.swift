import CairnKit
import CairnServer

/// Receipts of reads in process: durable before each returns, and taken over into the map beside.
enum ReceiptBench {
    /// Reads under way at once: as many as share a write to the disk.
    private static let inFlight = 512
    /// What one takes in the journal.
    private static let receiptBytes = 256

    /// Keeps as many receipts as it can.
    ///
    /// - Parameter inFlight: reads under way at once.
    static func measure(
        _ inFlight: Int, seconds: Int, in folder: String
    ) async throws -> (measured: Measured, processorSeconds: Double) {
        let node = try await CairnNode.open(
            NodeConfiguration(directory: DataDirectory(folder)), clock: WallClock.nowMs)
        async let running: Void = node.run()
        var random = QuickRandom()
        let subjects = (0..<10_000).map { _ in Identifier(using: &random) }
        let caller = Caller(
            person: Identifier(using: &random), member: node.identity.member,
            roles: [.practitioner], tier: .ownKey, key: nil, evidence: .zero)
        let request = AccessRequest(caller, purpose: .treat, workstation: "ward 3")
        let log = node.access.log
        let begun = Machine.processorSeconds
        let measured = try await Workers.run(inFlight, seconds: seconds) { worker, round in
            let subject = subjects[(worker &* 7_919 &+ round) % subjects.count]
            var note = AccessNote(.opening, of: subject, nil)
            note.records = [subject]
            try await log.keep(request, [note])
            return 1
        }
        let used = Machine.processorSeconds - begun
        node.stop()
        try await running
        try node.close()
        return (measured, used)
    }

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let (measured, _) = try await measure(
            inFlight, seconds: seconds, in: folder.path + "/data")
        let writes = Machine.fsync(folder: folder.path, bytes: inFlight * receiptBytes)
        return BenchResult(
            name: "receipts", measured, unit: "receipts/s",
            bound: Double(inFlight) * 1_000 / max(writes.percentile(0.5), 0.001),
            boundName: "sequential disk writes of \(inFlight) events each",
            fsyncP99Ms: writes.percentile(0.99))
    }
}
