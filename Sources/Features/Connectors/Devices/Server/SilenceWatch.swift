import CairnKit
import DevicesParser

/// Raises an alert, once, for each device that has sent nothing for as long as its policy allows.
struct SilenceWatch: PrimaryWorker {
    /// When each version of a device is next checked. Nothing is read between checks.
    private typealias Schedule = [String: (version: UInt32, dueMs: Int64)]

    private let service: DeviceService
    /// A job is a device's id, or `nil` for the list of devices.
    private let retries: RetryQueue<String?>

    private static let pause = Duration.milliseconds(500)
    /// The pause between searches for devices that were changed through FHIR, and between retries.
    private static let refreshMs: Int64 = 30_000
    /// After a start, devices and the broker get this long to send what they held back.
    private static let graceMs = Duration.minutes(1).signedMs
    /// Checked side by side, so that the alerts of a whole ward share blocks and syncs.
    private static let checksMax = 128

    init(_ service: DeviceService, _ services: FeatureServices) {
        self.service = service
        retries = RetryQueue("device-silence", services)
    }

    func run(_ environment: WorkerEnvironment) async {
        let startMs = service.nowMs
        var schedule = Schedule()
        var refreshedMs = Int64(0)
        var seen = service.changes.height
        while (try? await Task.sleep(for: Self.pause)) != nil {
            guard environment.servesRecords() else { continue }
            let nowMs = service.nowMs
            if service.changes.height > seen || abs(nowMs - refreshedMs) >= Self.refreshMs {
                seen = service.changes.height
                await retries.attempt(nil) { schedule = try refreshed(schedule) }
                refreshedMs = nowMs
            }
            let due = schedule.filter { $0.value.dueMs <= nowMs }.map(\.key)
            for (id, next) in await check(due, startMs: startMs) {
                schedule[id]?.dueMs = next ?? nowMs + Self.refreshMs
            }
            if schedule.isEmpty {
                _ = await service.changes.wait(above: seen, atMostMs: Int(Self.refreshMs))
            }
        }
    }

    /// When to check each device again; `nil` after a failure.
    private func check(_ ids: [String], startMs: Int64) async -> [(id: String, dueMs: Int64?)] {
        await withTaskGroup(of: (id: String, dueMs: Int64?).self) { group in
            var results: [(id: String, dueMs: Int64?)] = []
            for (index, id) in ids.enumerated() {
                if index >= Self.checksMax, let done = await group.next() { results.append(done) }
                group.addTask {
                    var dueMs: Int64?
                    await retries.attempt(id) { dueMs = try await check(id, startMs: startMs) }
                    return (id, dueMs)
                }
            }
            for await done in group { results.append(done) }
            return results
        }
    }

    private func refreshed(_ old: Schedule) throws -> Schedule {
        let query = IndexQuery(type: "Device", clauses: [DeviceService.isMonitor], limit: .max)
        var schedule = Schedule()
        for row in try service.records.index.rows(query, in: .whole).map(\.row) {
            let known = old[row.fhirID]
            schedule[row.fhirID] = known?.version == row.version ? known : (row.version, 0)
        }
        for id in old.keys where schedule[id] == nil { retries.clear(id) }
        return schedule
    }

    /// Returns when to check the device again.
    private func check(_ id: String, startMs: Int64) async throws -> Int64 {
        let turn = await service.turns.take([id])
        defer { turn.end() }
        guard let device = try await service.enrolled(id), device.isActive,
            let seconds = device.policy.silenceSeconds
        else { return .max }
        let silenceMs = Int64(seconds) * 1_000
        let nowMs = service.nowMs
        let heardMs = try service.lastHeardMs(device)
        let dueMs = max(heardMs + silenceMs, startMs + min(silenceMs, Self.graceMs))
        guard dueMs <= nowMs else { return dueMs }
        let span = seconds < 120 ? "\(seconds) s" : "\(seconds / 60) minutes"
        let cause = AlertCause(key: "silence", words: "No readings for \(span)", atMs: heardMs)
        if try service.records.index.current(type: "Task", fhirID: cause.alertID(device)) == nil {
            try await service.write(
                [cause.entry(device, nowMs: nowMs)], for: device, via: "silence", evidence: .zero)
        }
        return nowMs + silenceMs
    }
}
