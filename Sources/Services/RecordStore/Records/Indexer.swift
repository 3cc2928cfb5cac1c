package import Contracts
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import SearchIndex
package import Synchronization
package import Vault

/// Adds published blocks to the search index: from memory if this node just wrote the version,
/// otherwise from the vault.
package final class Indexer: Sendable {
    package let index: RecordIndex
    package let vault: Vault
    let member: Identifier
    let state: LedgerState
    let expected = Mutex<[Identifier: IndexedVersion]>([:])
    package let erased = Mutex(ErasedVersions())
    package let changes = PatientChanges()
    package let grown = GrownLabels()
    /// Set where the member has several nodes.
    package let follower = Mutex<(any KeyFollower)?>(nil)
    let pending = Mutex(PendingIndexing())

    package init(
        _ directory: DataDirectory, _ identity: NodeIdentity, index: RecordIndex, vault: Vault,
        state: LedgerState
    ) throws {
        self.index = index
        self.vault = vault
        member = identity.member
        self.state = state
        try loadRestored(from: ReceiptFolder(path: directory.erasures))
    }

    /// Caches versions that were submitted and will be published soon.
    func expect(_ versions: [IndexedVersion]) {
        expected.withLock { expected in
            for version in versions { expected[version.row.locator] = version }
        }
    }

    /// Versions that will not be published after all.
    func forget(_ locators: [Identifier]) {
        expected.withLock { expected in
            for locator in locators { expected[locator] = nil }
        }
    }

    /// Writes the blocks' versions in one index transaction.
    package func publish(_ blocks: [ExecutedBlock]) async throws {
        try index.ask { try $0.retryFailedFlush() }
        var mayErase = false
        var batch = [PublishedBlock]()
        for block in blocks {
            var versions = [PublishedVersion]()
            for outcome in block.outcomes where outcome.refusal == nil {
                versions += try await self.versions(of: outcome.transaction)
                if outcome.transaction.intent.contract == Contracts.Name.erasure.rawValue {
                    mayErase = true
                }
            }
            batch.append(PublishedBlock(height: block.tip.height, versions: versions))
        }
        try noteChanges(of: batch) {
            try index.apply(batch)
            // A replica loses keys whenever its primary erases, and no replay brings rows back.
            if mayErase { index.flush() }
        }
    }

    /// Durably adds a lost version that is in the vault again, and is its record's newest.
    package func recover(_ locator: Identifier, of transaction: Digest, height: UInt64) async throws
    {
        let version = try await read(locator)
        if try index.version(record: version.row.record, version.row.version) == nil {
            try moveKeys(before: version)
            let block = PublishedBlock(
                height: height,
                versions: [PublishedVersion(version: version, transaction: transaction)])
            try noteChanges(of: [block]) {
                try index.add([
                    IndexedCopy(version: version, transaction: transaction, height: height)
                ])
            }
        }
        index.flush()
        try index.lost.noteRecovered(version.row)
    }

    /// Tells the workers what `write` changes in the index.
    ///
    /// - Returns: the former patients of refiled records.
    @discardableResult
    func noteChanges(of batch: [PublishedBlock], _ write: () throws -> Void) throws
        -> Set<Identifier>
    {
        // A changed RelatedPerson may have been another patient's guardian before.
        var wards = [Identifier]()
        // A refiled record is a change for its former patient too.
        var left = Set<Identifier>()
        var refiled = [FoundRecord]()
        var provenances = [Identifier]()
        for version in batch.flatMap(\.versions).map(\.version) where version.row.version > 1 {
            guard let former = try index.subject(of: version.row.record) else { continue }
            if version.row.type == GuardianMark.type { wards.append(former) }
            guard version.patient != former else { continue }
            left.insert(former)
            if let found = try index.found(record: version.row.record) { refiled.append(found) }
            guard RecordMoves.isMovable(version.row.type) else { continue }
            provenances += try index.ask {
                try $0.resources(
                    naming: version.row.fhirID, type: version.row.type, parameter: "target")
            }.map(\.record)
        }
        try write()
        if !refiled.isEmpty { index.notify(refiled) }
        pending.withLock { pending in
            guard !pending.formerPatients.isEmpty else { return }
            for version in batch.flatMap(\.versions) {
                left.formUnion(
                    pending.formerPatients.removeValue(forKey: version.transaction) ?? [])
            }
        }
        grown.unfiled.add(provenances)
        changes.note(batch, leaving: left)
        for ward in wards { changes.noteGuardian(of: ward) }
        for version in batch.flatMap(\.versions) { try noteLate(version.version) }
        return left
    }

    /// The versions that an accepted transaction wrote.
    func versions(of transaction: UnverifiedTransaction) async throws -> [PublishedVersion] {
        guard transaction.intent.contract == Contracts.Name.records.rawValue,
            try isOwn(transaction)
        else { return [] }
        let locators = try living(transaction)
        let known = expected.withLock { expected in
            locators.map { expected.removeValue(forKey: $0) }
        }
        var versions = [PublishedVersion]()
        for (locator, known) in zip(locators, known) {
            let found: IndexedVersion? =
                if let known { known } else { try await find(locator, of: transaction) }
            guard let version = found else { continue }
            try moveKeys(before: version)
            versions.append(PublishedVersion(version: version, transaction: transaction.id))
        }
        return versions
    }

    /// Whether this member is the custodian of a transaction's records. The contract has checked
    /// that the author and the submitting node belong to the same member.
    private func isOwn(_ transaction: UnverifiedTransaction) throws -> Bool {
        try state.authorsMember(transaction.intent.author) == member
    }

    /// Reads a version; `nil` if it is lost, so that it blocks neither startup nor later blocks.
    private func find(
        _ locator: Identifier, of transaction: UnverifiedTransaction
    ) async throws -> IndexedVersion? {
        if try index.lost.holds(locator, of: transaction, vault) { return nil }
        if let follower = follower.withLock({ $0 }), follower.isBehindPrimary {
            return try await follow(locator, follower)
        }
        do { return try await read(locator) } catch let error as VaultError {
            guard try await vault.isLost(locator) else {
                guard case .unknown = error else { throw error }
                throw Indexer.writtenElsewhere
            }
            try index.lost.note(locator, of: transaction)
            return nil
        }
    }

    /// A copy of the data directory was run in parallel, or an older copy replaced it.
    private static let writtenElsewhere = NodeError(
        .damaged, "this node wrote a record whose keys are not in this data directory",
        hint: "if a copy of this directory is also running, stop it permanently; then, or if this "
            + "is an older copy, restart the node once with --rolled-back"
    )

    /// What the index holds of a version, from the vault.
    package func read(_ locator: Identifier) async throws -> IndexedVersion {
        var sidecar = try Sidecar(bytes: try await vault.openSidecar(locator))
        // A file can be larger than memory, and its content is not searched.
        let content = sidecar.form == .fhirJSON ? try await vault.open(locator).content : []
        sidecar.patient = try patient(of: sidecar, content)
        return try IndexedVersion(
            sidecar: sidecar, content: content, locator: locator, contributors: index.contributors,
            parameters: index.parameters)
    }
}

extension IndexedVersion {
    /// What the index will hold of a planned write.
    init(written write: PlannedWrite, for index: RecordIndex) throws {
        try self.init(
            sidecar: write.sidecar, content: write.content, locator: write.locator,
            contributors: index.contributors, parameters: index.parameters,
            served: write.sidecar.form == .fhirJSON ? try write.served() : nil)
    }
}

/// A version and the transaction that wrote it.
struct PublishedVersion: Sendable {
    let version: IndexedVersion
    let transaction: Digest
}

/// The versions that one block wrote.
struct PublishedBlock: Sendable {
    let height: UInt64
    let versions: [PublishedVersion]
}
