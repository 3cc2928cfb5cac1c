import Identity
package import LedgerCore
import Synchronization
import Threads
package import Vault

/// Gives each of a node's storage backends an identity and one owner, counts the packs that lack
/// fragments, and has them repaired. See docs/design/vault.md.
///
/// Open the vault with it, call `start`, and then keep `watch` and `refill` running.
package final class StorageSupervisor: BackendSupervisor {
    /// Gives a whole encrypted pack; `nil` if it does not have it.
    package typealias PackSource = @Sendable (PackRecord) async throws -> [UInt8]?

    fileprivate struct Backup {
        var source: PackSource?
    }

    let directory: DataDirectory
    let ownership: BackendOwnership
    let census = Mutex(PackCensus())
    fileprivate let backup = Mutex(Backup())
    let isIndexOutdated = Atomic(false)
    /// Held for a survey.
    let surveying = KeyedLock<Bool>()
    /// Held for a round, so that labels are written in the order of their serials.
    private let labelling = KeyedLock<Bool>()
    private let writeFailure = Mutex<String?>(nil)
    /// The node's role at the last round; `nil` before the first.
    private let wasReplica = Mutex<Bool?>(nil)

    /// The pause between rounds, which read directories and whatever is out of service.
    static let pauseMilliseconds = 1_000
    /// Rounds between readings of the other backends, whose requests may cost money.
    private static let remoteRounds = 10
    /// Rounds between two advances of a directory's label, each of which takes some syncs.
    private static let advanceRounds = 5
    /// How long a shutdown waits to read the labels.
    private static let shutdownSeconds = 2

    /// Call it before the vault is opened.
    package init(
        _ directory: DataDirectory, member: Identifier, node: Identifier, labelKey: [UInt8],
        backends: [any StorageBackend]
    ) throws {
        var expected = StorageState(member: "\(member)", node: "\(node)", key: labelKey)
        if let saved = try StorageState.read(directory), saved.node == expected.node {
            expected = saved
        } else if FileSystem.exists(directory.keyrings) {
            expected.inherited = Set(backends.map(\.name))
        }
        self.directory = directory
        ownership = BackendOwnership(expected, in: directory)
        let abandoned = try LostPacks(directory).abandoned()
        census.withLock { $0.abandon(abandoned) }
    }

    /// Puts the backends into service, and counts a small vault's packs. Call it once the node
    /// knows whether it is a replica.
    package func start(_ vault: Vault) async {
        await check(vault.backends, of: vault)
        if await sample(vault) { await survey(vault) }
    }

    /// Reads the labels until it is cancelled.
    package func watch(_ vault: Vault) async {
        var round = 0
        var advancedRound = -Self.advanceRounds
        while !Task.isCancelled {
            round += 1
            let findings = ownership.findings.withLock { $0 }
            let isFull = round.isMultiple(of: Self.remoteRounds)
            let advances = isFull || round >= advancedRound + Self.advanceRounds
            if advances, vault.backends.contains(where: { findings.changed.contains($0.name) }) {
                advancedRound = round
            }
            let due = vault.backends.filter {
                isFull || $0.isNear || findings.problems[$0.name] != nil
            }
            await check(due, of: vault, advances: advances)
            await StorageThreads.pause(milliseconds: Self.pauseMilliseconds)
        }
        // Otherwise a copy from before the last writes would pass for current.
        guard ownership.findings.withLock({ !$0.changed.isEmpty }) else { return }
        _ = try? await withCancellationShield { [self] in
            await Limited.run(seconds: Self.shutdownSeconds) { [self] in
                await check(vault.backends, of: vault)
            }
        }
    }

    /// Reads the labels of these backends, which the vault has or is about to get, and writes
    /// those that are due.
    package func check(
        _ backends: [any StorageBackend], of vault: Vault, advances: Bool = true
    ) async {
        let round = LabelRound(
            ownership: ownership, vault: vault, directory: directory, advances: advances)
        await labelling.withTurn(true) {
            await FailureLog.attempt("checking the storage backends") { () async throws -> Void? in
                try await follow(vault, names: Set((vault.backends + backends).map(\.name)))
            }
            await FailureLog.attempt("checking the storage backends") { () async throws -> Void? in
                try await round.run(backends.map(\.unsupervised))
            }
            if wasReplica.withLock({ $0 }) == false {
                ownership.findings.withLock { $0.supersededForGood = $0.superseded }
            }
        }
        for name in ownership.findings.withLock({ exchange(&$0.returned, with: []) }) {
            vault.resume(name)
        }
        await retryWrite(vault)
    }

    /// Takes over the vault's backends, role and epoch.
    private func follow(_ vault: Vault, names: Set<String>) async throws {
        let isReplica = vault.isReplica
        let before = wasReplica.withLock { exchange(&$0, with: isReplica) }
        // What a crashed process or a former primary knew of missing fragments is gone.
        let isUnknown = !isReplica && (before ?? vault.needsSweep)
        let known = ownership.findings.withLock { findings in
            findings.keep(only: names)
            if isUnknown { for name in names { findings.suspect(name) } }
            return findings.expected.epoch
        }
        let epoch = try await BlockingPool.run { try vault.shareEpoch(known) }
        ownership.findings.withLock { $0.expected.epoch = epoch }
    }

    /// Ends a write failure once enough backends take a test fragment: clients may have stopped
    /// trying.
    private func retryWrite(_ vault: Vault) async {
        guard writeFailure.withLock({ $0 != nil }) else { return }
        let (backends, needed) = vault.writeQuorum
        let out = outOfService
        let present = backends.filter { out[$0.name] == nil }
        guard present.count >= needed else { return }
        let results = await present.mapConcurrently { backend in
            await Limited.run(seconds: Limits.silenceSeconds) { () -> Bool in
                do { try await backend.tryOut() } catch { return false }
                return true
            }
        }
        if results.count(where: { $0 == true }) >= needed { writeFailure.withLock { $0 = nil } }
    }

    package var outOfService: [String: String] { ownership.findings.withLock { $0.problems } }

    package var superseded: String? { ownership.findings.withLock { $0.superseded } }

    /// Whether packs were given up since the start, whose records the search index still has.
    package var awaitsRestart: Bool { isIndexOutdated.load(ordering: .relaxed) }

    package var isSettled: Bool {
        ownership.findings.withLock { $0.suspects.isEmpty } && census.withLock { $0.isWhole }
    }

    package var health: VaultHealth {
        let findings = ownership.findings.withLock { $0 }
        let out = Set(findings.problems.keys)
        var health = VaultHealth()
        census.withLock { census in
            let counts = census.count(without: out.union(findings.replacements))
            health.degradedPacks = counts.degraded
            health.unreadablePacks = counts.unreadable
            health.isCounting =
                !out.isSuperset(of: findings.suspects.keys) || !out.isEmpty && !census.isComplete
        }
        health.backends = findings.problems
        health.writeFailure = writeFailure.withLock { $0 }
        health.superseded = findings.superseded
        return health
    }

    package func verify(folder: DirectoryProvider, isChange: Bool) throws(VaultError) {
        let verdict = try ownership.examine(folder: folder)
        try ownership.admit(verdict, of: folder, isChange: isChange)
    }

    package func verify(_ backend: any StorageBackend, isChange: Bool) async throws {
        let verdict = try await ownership.examine(backend)
        try ownership.admit(verdict, of: backend, isChange: isChange)
    }

    package func note(_ event: StorageEvent) {
        switch event {
        case .catalogued(let record): census.withLock { $0.add(record) }
        case .removed(let pack): census.withLock { $0.remove(pack) }
        case .incomplete(let record):
            census.withLock { $0.note(record, unsure: Array(record.fragments.indices)) }
        case .checked(let record, let isIntact):
            census.withLock { $0.note(record, isIntact: isIntact) }
        case .wrote(let failure): writeFailure.withLock { $0 = failure }
        }
    }

    package func isAbandoned(_ pack: Identifier) -> Bool {
        census.withLock { $0.abandoned.contains(pack) }
    }

    package func backedUp(_ record: PackRecord) async -> [UInt8]? {
        guard let source = backup.withLock({ $0 }).source else { return nil }
        return await FailureLog.attempt("reading a pack from the backup") {
            try await source(record)
        }
    }
}

extension Vault {
    /// The supervisor of a node's vault.
    package var storageSupervisor: StorageSupervisor? { supervisor as? StorageSupervisor }

    /// Refuses all writes and deletions until the process ends.
    package func supersede(because reason: String) {
        storageSupervisor?.ownership.findings.withLock { $0.supersededForGood = reason }
    }

    /// Sets where packs come from that have too few fragments left. The vault verifies them.
    package func refill(from source: @escaping StorageSupervisor.PackSource) {
        storageSupervisor?.backup.withLock { $0.source = source }
    }

    /// Reads all labels and finishes counting, so that `health` is up to date.
    package func refreshHealth() async {
        await storageSupervisor?.check(backends, of: self)
        await storageSupervisor?.survey(self)
    }
}

extension VaultInspector {
    /// The health of a stopped node's vault. Changes no file.
    package func health(as identity: NodeIdentity) async throws -> VaultHealth {
        let backends = configuration.providers
        let supervisor = try StorageSupervisor(
            DataDirectory(configuration.directory), member: identity.member, node: identity.node,
            labelKey: identity.keys.labelKey, backends: backends)
        return try await health { try await supervisor.inspect($0, at: backends) }
    }
}
