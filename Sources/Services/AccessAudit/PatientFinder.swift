import ChainStore
package import Contracts
import Crypto
import Identity
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import RecordStore
import Replication
import SearchIndex
import Vault

/// Reads a patient's records without this node's index, which may be lost: it uses the token index
/// at another member, the catalogue and the keys.
///
/// It spools audit events beside the node's journal and changes nothing else, so the node may be
/// running.
package struct PatientFinder: Sendable {
    private let directory: DataDirectory
    private let contracts: ContractRegistry
    private let peers: FragmentPeers

    /// What was found.
    package struct Found: Sendable {
        /// The token index's time, in milliseconds since 1970; later writes are missing.
        package let timeMs: UInt64
        /// Resources as they are served, the patients first.
        package fileprivate(set) var resources: [(reference: String, json: [UInt8])] = []
        /// References to files, which are not opened here.
        package fileprivate(set) var files: [String] = []
        /// Records that do not open, and why.
        package fileprivate(set) var unopened: [String] = []
    }

    /// - Parameter peers: how other members' nodes are reached.
    package init(_ directory: DataDirectory, contracts: ContractRegistry, peers: FragmentPeers) {
        self.directory = directory
        self.contracts = contracts
        self.peers = peers
    }

    /// All records of the patients with this identifier value; returns once the audit events are
    /// durable.
    ///
    /// - Parameter nowMs: milliseconds since 1970, for checking whether shares have ended.
    /// - Throws: `NodeError`: `notFound` for an unknown identifier, `conflict` without a token
    ///   index, `unavailable` if its holder does not answer, `damaged` if the answer is invalid or
    ///   no audit event can be stored, `storageFull` if the disk is too full for one.
    package func find(identifier: String, nowMs: UInt64) async throws -> Found {
        guard FileSystem.exists(directory.genesis) else {
            throw NodeError(
                .notFound,
                "\(directory.path) is not a node's data directory: genesis.cairn is missing")
        }
        guard !FileSystem.exists(directory.restored) else {
            throw NodeError(
                .conflict,
                "the data directory was restored from a backup, so later erasures are unknown",
                hint: "start the node; it fetches them from the other members")
        }
        let identity = try NodeIdentity.open(directory)
        let ledgerStore = try RocksLedgerStore(directory: directory.state, readOnly: true)
        defer { ledgerStore.close() }
        let ledger = LedgerState(store: ledgerStore, contracts: contracts)
        let ties = ProviderTies(directory, identity, ledger, peers)
        let configuration = try ties.connect(try ProvidersFile.configuration(directory))
        let root = SearchIndex.Index.rootOfOtherIndices(
            secrets: directory.indexKey, storageRootKey: identity.keys.storageRoot)
        guard let root, let holder = try ProvidersFile.tokenHolder(directory, among: configuration)
        else {
            throw NodeError(
                .conflict, "this node has no token index at another member",
                hint: "docs/operations/storage.md shows how to configure one for future use")
        }
        let hearing = try QuorumLease(directory, ledger) { nowMs }
        let staleMs = try ledger.accessPolicy(of: identity.member).staleMs
        let reads = OfflineAuditSpool(directory, AccessSeal(identity))
        let posted = try await look(for: identifier, TokenReader(holder: holder, root: root))
        guard !posted.locators.isEmpty else {
            try reads.keep([AccessNote(.listing, of: nil, nil)], at: identity.member, atMs: nowMs)
            throw NodeError(.notFound, "no patient has an identifier with this value")
        }
        let inspector = try VaultInspector(
            configuration, storageRootKey: identity.keys.storageRoot,
            earlierRootKeys: identity.keys.earlierStorageRoots,
            verify: CatalogueSigning.verify(identity.keys))
        let (found, notes) = try await open(posted, inspector) { sidecar in
            try ledger.requireShared(sidecar, nowMs: nowMs)
            let silence = hearing.silence(
                atMostMs: staleMs, isSensitive: !sidecar.sensitivity.isEmpty)
            if sidecar.origin != nil, let silence { throw silence }
        }
        try reads.keep(notes, at: identity.member, atMs: nowMs)
        return found
    }

    private func look(for identifier: String, _ reader: TokenReader) async throws -> Posted {
        do {
            var last: TokenHead?
            // Retry if the index was just replaced under a new epoch.
            while let head = try await reader.head(), head.epoch != last?.epoch {
                let posted = try await reader.records(identifier, head)
                if !posted.locators.isEmpty { return posted }
                last = head
            }
            guard let last else {
                throw NodeError(.notFound, "the token index is empty or has not been uploaded yet")
            }
            return Posted(timeMs: last.timeMs)
        } catch let error as VaultError {
            throw NodeError(
                .unavailable, "\(error)",
                hint: "try again when the peer that stores the token index is reachable")
        } catch is MalformedBytes {
            throw NodeError(
                .damaged, "the token index was altered at the peer that stores it",
                hint: "start the node: it rebuilds its own index")
        }
    }

    private func open(
        _ posted: Posted, _ inspector: VaultInspector, _ requireShared: (Sidecar) throws -> Void
    ) async throws -> (found: Found, notes: [AccessNote]) {
        var found = Found(timeMs: posted.timeMs)
        var records: [AccessNote: [Identifier]] = [:]
        try await inspector.inspectVersions(posted.locators) { locator, result in
            do {
                let version = try result.get()
                let sidecar = try Sidecar(bytes: version.sidecar)
                try requireShared(sidecar)
                var note = AccessNote(.export, of: sidecar.patient, nil)
                note.custodian = sidecar.origin?.custodian
                records[note, default: []].append(sidecar.record)
                let reference = "\(sidecar.type)/\(sidecar.fhirID)"
                guard sidecar.form == .fhirJSON, let content = version.content else {
                    return found.files.append(reference)
                }
                found.resources.append((reference, try sidecar.served(content)))
            } catch {
                found.unopened.append("\(locator): \(error.nodeMessage)")
            }
        }
        found.resources.sort {
            let first = $0.reference
            let second = $1.reference
            let isFirst = first.hasPrefix("Patient/")
            return isFirst == second.hasPrefix("Patient/") ? first < second : isFirst
        }
        // Even if no record opens, the patient's existence was revealed.
        let opened = Set(records.keys.map(\.subject))
        for patient in posted.patients where !opened.contains(patient) {
            records[AccessNote(.listing, of: patient, nil)] = []
        }
        let notes = records.map { note, records in
            var note = note
            note.records = records
            return note
        }
        return (found, notes)
    }
}

/// A token index's entries for one identifier.
private struct Posted {
    /// As of when, in milliseconds since 1970.
    let timeMs: UInt64
    var patients: Set<Identifier> = []
    var locators: Set<Identifier> = []
}

/// Asks the holder of a token index.
private struct TokenReader {
    let holder: PeerProvider
    let root: SymmetricKey

    /// The head; `nil` if no index was uploaded under these keys.
    func head() async throws -> TokenHead? {
        try await holder.get("\(try TokenHead.token(root: root))", nil).map {
            try TokenHead($0, root: root)
        }
    }

    /// The patients with an identifier, and the locators of everything about them.
    func records(_ identifier: String, _ head: TokenHead) async throws -> Posted {
        let keys = TokenKeys(root: root, epoch: head.epoch)
        func posting(_ term: TokenKeys.Term) async throws -> [Identifier] {
            let token = keys.token(term)
            return try await holder.get("\(token)", nil).map { try keys.open($0, under: token) }
                ?? []
        }
        var posted = Posted(timeMs: head.timeMs)
        posted.patients = Set(try await posting(.identifier(identifier)))
        for patient in posted.patients {
            posted.locators.formUnion(try await posting(.patient(patient)))
        }
        return posted
    }
}
