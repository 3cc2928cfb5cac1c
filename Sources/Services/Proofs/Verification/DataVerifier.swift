import Contracts
import Identity
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import RecordStore
import Vault
import VaultSharing

/// Re-checks everything in a data directory, offline and without changing a file: the chain and all
/// its stamps and roots by replay; the state against that replay; catalogue and fragments; that
/// every committed version can be rebuilt from fragments and is what its commitment names; the
/// index against those versions; the outbox and its versions; the features' stores; each private
/// channel.
package struct DataVerifier: Sendable {
    private let contributors: [any IndexContributor.Type]
    private let contracts: ContractRegistry
    private let directory: DataDirectory
    private let peers: FragmentPeers?
    private let checkStores: @Sendable (NodeIdentity) -> [VerificationReport.Finding]

    /// For `init(_:features:peers:)` of FeatureKit, which knows the features' stores.
    package init(
        _ directory: DataDirectory, indexing features: [any Feature.Type], peers: FragmentPeers?,
        checkStores: @escaping @Sendable (NodeIdentity) -> [VerificationReport.Finding]
    ) {
        contributors = features.all((any IndexContributor.Type).self)
        contracts = features.contracts
        self.directory = directory
        self.peers = peers
        self.checkStores = checkStores
    }

    /// Runs all checks.
    ///
    /// - Throws: `NodeError.conflict` while a node holds the directory or before a restored one's
    ///   first start, `notFound` where there is none.
    package func run() async throws -> VerificationReport {
        let lock = try directory.lock()
        defer { lock.release() }
        var report = VerificationReport()
        try directory.requireGenesis()
        // A backup leaves out the state and the catalogue's index, which the first start builds.
        if FileSystem.exists(directory.restored), FileSystem.exists(directory.state),
            try FileSystem.names(in: directory.state).isEmpty
        {
            throw NodeError(
                .conflict, "\(directory.path) was restored, and has not been started yet",
                hint: "start the node once, stop it, and verify again")
        }
        guard let identity = try openIdentity(&report) else { return report }
        report.network = identity.genesis.digest.description
        var replay = Replay(identity: identity, directory: directory, contracts: contracts)
        try await replay.run(&report)
        AccessCheck(directory: directory, identity: identity, state: replay.state).run(&report)
        await checkVault(identity, replay, &report)
        report.findings += checkStores(identity)
        // Last, because the index is compared with the number of blocks so far.
        try await ChannelCheck(main: replay).run(&report)
        return report
    }

    private func openIdentity(_ report: inout VerificationReport) throws -> NodeIdentity? {
        do {
            _ = try Genesis(
                bytes: try FileSystem.read(directory.genesis, limitBytes: WireLimit.genesisBytes))
        } catch {
            let reason = error.nodeMessage
            report.damage("genesis", directory.genesis, "the file is not valid: \(reason)")
            return nil
        }
        do {
            return try NodeIdentity.open(directory)
        } catch let error as KeyFileError {
            // A failure to unlock the keys says nothing about the data.
            if error.isOfOpening { throw error }
            report.damage("keys", error.path, error.message)
        } catch {
            report.damage("keys", directory.nodeKeys, error.nodeMessage)
        }
        return nil
    }

    private func checkVault(
        _ identity: NodeIdentity, _ replay: Replay, _ report: inout VerificationReport
    ) async {
        do {
            let inspector = try VaultInspector(
                try ProviderTies(directory, identity, replay.state, peers).connect(
                    try ProvidersFile.configuration(directory)),
                storageRootKey: identity.keys.storageRoot,
                earlierRootKeys: identity.keys.earlierStorageRoots,
                verify: CatalogueSigning.verify(identity.keys))
            report.add("catalogue", inspector.inspectCatalogue())
            report.add("fragments", await inspector.inspectFragments())
            let lost = try LostVersions(directory)
            try lost.tell(&report) { try replay.erasure(of: $0) != nil }
            let erased = try ErasedCheck(
                replay, member: identity.member,
                restored: ReceiptFolder(path: directory.erasures).readRestored()
                    .union(lost.locators))
            try erased.run(inspector, &report)
            let index = IndexCheck(directory, identity)
            let outbox = OutboxCheck(replay, &report)
            let expected = erased.living.merging(outbox.versions) { first, _ in first }
            var versions = VersionCheck(
                expected: expected, contributors: contributors, parameters: index.parameters)
            try await inspector.inspectVersions(Set(expected.keys)) { locator, result in
                versions.check(locator, result, &report)
            }
            let copies = try inspector.copies()
            try await check(copies, inspector, &report)
            report.orphans = try inspector.unsettledVersions()
                .count { replay.versions[$0.locator] == nil && expected[$0.locator] == nil }
            report.versions = erased.living.count
            report.records = Set(erased.living.values.map(\.record)).count
            index.run(
                versions.seen,
                erasing: erased.underWay.union(copies.map(\.record) + outbox.discarding), &report)
        } catch {
            report.damage("catalogue", directory.catalogue, "\(error)")
        }
    }
}

extension DataVerifier {
    /// Checks that copies of other members' records can be rebuilt. Their commitments were verified
    /// on arrival.
    private func check(
        _ copies: [HeldCopy], _ inspector: VaultInspector, _ report: inout VerificationReport
    ) async throws {
        let places = Dictionary(
            copies.map { ($0.locator, $0) }, uniquingKeysWith: { first, _ in first })
        try await inspector.inspectVersions(Set(places.keys)) { locator, result in
            guard let copy = places[locator] else { return }
            do {
                _ = try Sidecar(bytes: try result.get().sidecar)
            } catch VaultError.unknown {
                // The copy is being destroyed, or never arrived.
            } catch {
                let place = "copy of record \(copy.record) version \(copy.version)"
                if try inspector.keysLeft(of: [locator]).isEmpty { return }
                // This happens after a crash, or with a backup that is older than the keys.
                if error as? VaultError == .unnamed(locator) {
                    report.warn(
                        "records", place,
                        "only the copy's keys are stored here; the custodian has the content")
                } else {
                    report.damage("records", place, "the copy cannot be rebuilt: \(error)")
                }
            }
        }
    }
}

private typealias VaultFinding = Finding

extension VerificationReport {
    fileprivate mutating func add(_ part: String, _ found: [VaultFinding]) {
        for finding in found {
            add(part, finding.place, finding.reason, isHarmless: finding.severity == .warning)
        }
    }
}

/// A version that the chain says was committed.
struct CommittedVersion: Sendable {
    let record: Identifier
    let version: UInt32
    let commitment: Commitment
    var height: UInt64
    let transaction: Digest
}
