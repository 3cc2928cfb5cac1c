import Foundation
import TestSupport
import Testing

/// Random faults while clients write. The seed fixes the faults and their order, not the timing of
/// the processes.
@Suite("A consortium under faults", .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
struct ConsortiumFaultTests {
    /// With the start and the checks, a case takes two minutes.
    private static let faultSeconds = 100.0

    @Test(.soak) func noWriteIsLostDoubledOrReordered() async throws {
        if !SmallDisk.isPossible { print("tmpfs cannot be mounted, so no disk is filled") }
        for await item in Soak.cases(usual: 1, long: 1_000, seconds: 600) {
            var random = item.random
            var rounds: [[Fault]] = []
            do {
                let injector = try await FaultInjector()
                let workload = Workload(injector.network, pauseMs: 100)
                try await workload.run {
                    let end = Deadline(seconds: Self.faultSeconds)
                    var plan: [[Fault]] = []
                    // Each kind of fault occurs, however slow the machine is.
                    var isFirstDeck = true
                    while isFirstDeck || !end.isOver {
                        if plan.isEmpty { plan = Self.plan(inPairs: !isFirstDeck, using: &random) }
                        let faults = plan.removeFirst()
                        if plan.isEmpty { isFirstDeck = false }
                        rounds.append(faults)
                        let holdMs = Int.random(in: 200...3_000, using: &random)
                        try await endure(faults, holdMs: holdMs, injector, workload)
                    }
                }
                #expect(try await workload.anomalies() == [], "\(item) after \(rounds)")
                try await injector.network.stopAndVerify()
                print("\(rounds.joined().count) faults, \(workload.summary)")
            } catch {
                Issue.record("\(item) after \(rounds): \(error)")
            }
        }
    }

    private static func plan(inPairs: Bool, using random: inout SeededGenerator) -> [[Fault]] {
        let first = Fault.deck(using: &random)
        guard inPairs else { return first.map { [$0] } }
        // Where most members have the same wrong time, nothing can tell that it is wrong.
        return zip(first, Fault.deck(using: &random)).map {
            $0 == $1 || $0.isSkew && $1.isSkew ? [$0] : [$0, $1]
        }
    }

    /// One fault must not stop the members that it spares. Two may, until they are healed.
    private func endure(
        _ faults: [Fault], holdMs: Int, _ injector: FaultInjector, _ workload: Workload
    ) async throws {
        let members = injector.network.members
        for fault in faults { try await injector.inject(fault) }
        async let held: Void = Task.sleep(for: .milliseconds(holdMs))
        if faults.count == 1 {
            let spared = members.indices.filter { $0 != faults[0].victim }.map { members[$0] }
            let time = try await workload.progress(at: spared)
            print("\(faults[0]): writes resumed after \(time.milliseconds) ms")
        }
        try await held
        try await injector.heal(faults)
        try await workload.progress(at: members)
    }
}

extension Duration {
    var milliseconds: Int { Int(self / .milliseconds(1)) }
}
