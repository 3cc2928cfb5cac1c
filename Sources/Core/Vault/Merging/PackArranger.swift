import CivilTime
import LedgerCore
import Synchronization
import Threads

/// Merges small packs and moves idle ones to cold backends, in throttled background steps.
struct PackArranger: Sendable {
    private let vault: Vault
    /// `Limits.replacedPacks`, except in tests.
    private let replacedMax: Int
    private var hasLooked = false
    /// When reads are next recorded in the catalogue, and when the next scan for idle packs runs.
    private var usesAt = ContinuousClock.now
    private var idleAt = ContinuousClock.now
    /// Packs that are to move: to the cold backends, and back.
    private var idle: [MergePlan.Candidate] = []
    private var used: [MergePlan.Candidate] = []

    init(_ vault: Vault, replacedMax: Int = Limits.replacedPacks) {
        self.vault = vault
        self.replacedMax = replacedMax
    }

    /// Works until its task is cancelled.
    static func run(_ vault: Vault) async { await IdleThread.run { await work(vault) } }

    private static func work(_ vault: Vault) async {
        var arranger = PackArranger(vault)
        while !Task.isCancelled {
            var pause = Limits.arrangePauseMilliseconds
            let start = ContinuousClock.now
            do {
                if try await arranger.step() {
                    // A busy disk makes steps and pauses longer.
                    let took = (ContinuousClock.now - start).wholeMilliseconds
                    pause = min(took * Limits.restFactor, Limits.arrangeRetryMilliseconds)
                } else if arranger.hasLooked {
                    await vault.catalogue.arrangeWakeup.wait()
                }
            } catch { pause = Limits.arrangeRetryMilliseconds }
            await StorageThreads.pause(milliseconds: pause)
        }
        try? await arranger.noteUses()
    }

    /// Runs one due step. Returns whether there was one.
    mutating func step() async throws -> Bool {
        let catalogue = vault.catalogue
        if !hasLooked {
            try await BlockingPool.run { try catalogue.findSmall() }
            hasLooked = true
        }
        if usesAt <= .now {
            usesAt = .now + .seconds(Limits.usesSeconds)
            try await noteUses()
        }
        if try catalogue.locations.hasReplaced(atLeast: replacedMax) { return false }
        let small = catalogue.small.withLock { $0 }
        if small.mayMerge {
            let packs = MergePlan.next(small.inOrder)
            if !packs.isEmpty {
                try await vault.merge(packs, into: vault.fragments)
                return true
            }
        }
        // Rescan if some small packs were not tracked.
        hasLooked = !small.lacksSome
        return try await move()
    }

    private func noteUses() async throws {
        let packs = vault.uses.take()
        guard !packs.isEmpty else { return }
        try await BlockingPool.run { [vault] in try vault.catalogue.noteUse(of: packs) }
    }

    /// Moves a batch of packs between tiers.
    private mutating func move() async throws -> Bool {
        guard let cold = vault.fragments.cold, let tier = cold.tier else { return false }
        vault.uses.begin()
        if idle.isEmpty, used.isEmpty, idleAt <= .now {
            idleAt = .now + .seconds(Limits.idleLookSeconds)
            try await look(tier)
        }
        if !idle.isEmpty {
            let packs = MergePlan.full(idle)
            idle.removeFirst(packs.count)
            try await vault.merge(packs.map(\.pack), into: cold)
            return true
        }
        guard !used.isEmpty else { return false }
        let packs = MergePlan.full(used)
        used.removeFirst(packs.count)
        try await vault.merge(packs.map(\.pack), into: vault.fragments)
        return true
    }

    private mutating func look(_ tier: ColdTier) async throws {
        let today = vault.configuration.today()
        (idle, used) = try await BlockingPool.run { [vault] in
            let idle = try vault.catalogue.packs(limit: Limits.idlePacks) {
                !$0.isCold && tier.wants(usedDay: $0.usedDay, today: today)
            }
            guard tier.returns else { return (idle, []) }
            return (
                idle,
                try vault.catalogue.packs(limit: Limits.idlePacks) {
                    $0.isCold && !tier.wants(usedDay: $0.usedDay, today: today)
                }
            )
        }
    }
}
