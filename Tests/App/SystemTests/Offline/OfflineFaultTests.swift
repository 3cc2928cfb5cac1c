import Foundation
import LocalEtcd
import TestSupport
import Testing

/// Outages of a clinic's link while clients write, each with one fault before the link returns and
/// one during reconnection. The seed fixes the faults, not the timing of the processes.
@Suite("An offline clinic under faults", .enabled(if: EtcdNetwork.isPossible, "needs etcd"))
struct OfflineFaultTests {
    enum Fault { case kill, fullDisk, killOnFullDisk, cut }

    struct Outage {
        /// Whether the link keeps the bytes and delivers them late, instead of closing.
        let isSilent: Bool
        let cutAfterBytes: Int
        let pendingWrites: Int
        let offline: Fault
        let faultAfterBytes: Int
        let reconnecting: Fault
    }

    @Test(.soak) func offlineWritesBecomeFinalOnceAndInOrder() async throws {
        if !SmallDisk.isPossible { print("tmpfs cannot be mounted, so no disk is filled") }
        for await item in Soak.cases(usual: 1, long: 1_000, seconds: 200) {
            var outages: [Outage] = []
            do {
                let site = try await RemoteClinic(onEtcd: item.number % 2 == 1)
                let workload = Workload(site.network, pauseMs: 100)
                try await workload.run {
                    for outage in Self.plan(item) {
                        outages.append(outage)
                        try await endure(outage, site, workload)
                    }
                }
                try await workload.proveUnplaced(at: site.clinic)
                try await Network.eventually("the outbox is empty") {
                    let body = try await site.clinic.client().get("/readyz").body
                    let text = String(decoding: body, as: UTF8.self)
                    return (text.contains("outbox: 0 waiting, 0 held"), text)
                }
                let anomalies = try await workload.anomalies()
                #expect(anomalies == [], "\(item) after \(outages)")
                try await site.network.stopAndVerify()
                print("\(workload.summary), \(workload.pendingCount) pending")
            } catch {
                Issue.record("\(item) after \(outages): \(error)")
            }
        }
    }

    /// Each fault occurs once in each phase.
    private static func plan(_ item: SeededCase) -> [Outage] {
        var random = item.random
        var faults: [Fault] = [.kill, .cut]
        if SmallDisk.isPossible {
            faults += Soak.isOn ? [.fullDisk, .killOnFullDisk] : [.fullDisk]
        }
        return zip(faults.shuffled(using: &random), faults.shuffled(using: &random)).map {
            Outage(
                // A node takes ten seconds to notice silence.
                isSilent: Bool.random(using: &random) && Soak.isOn,
                cutAfterBytes: .random(in: 0...4_000, using: &random),
                pendingWrites: .random(in: 4...Soak.times(12, long: 60), using: &random),
                offline: $0, faultAfterBytes: .random(in: 1...16_000, using: &random),
                reconnecting: $1)
        }
    }

    private func endure(_ outage: Outage, _ site: RemoteClinic, _ workload: Workload) async throws {
        try await site.sends(bytes: outage.cutAfterBytes)
        if outage.isSilent { for link in site.links { link.partition() } } else { site.cut() }
        try await workload.awaitPending(outage.pendingWrites)
        try await suffer(outage.offline, site, workload)
        try await workload.awaitPending(2)
        site.reconnect()
        try await site.sends(bytes: outage.faultAfterBytes)
        try await suffer(outage.reconnecting, site, workload)
        site.reconnect()
        try await workload.progress(at: site.network.members)
    }

    private func suffer(_ fault: Fault, _ site: RemoteClinic, _ workload: Workload) async throws {
        switch fault {
        case .kill:
            try await site.clinic.kill()
            try await site.clinic.start()
        case .fullDisk, .killOnFullDisk:
            try await site.disk?.exhaust()
            try await Task.sleep(for: .milliseconds(500))
            if fault == .killOnFullDisk { try await site.clinic.kill() }
            try await site.disk?.relieve()
            if fault == .killOnFullDisk { try await site.clinic.start() }
        case .cut:
            site.cut()
            try await workload.awaitPending(2)
        }
    }
}
