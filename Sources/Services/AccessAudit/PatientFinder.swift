import ChainStore
import Contracts
import Crypto
import Identity
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import RecordStore
import Replication
import SearchIndex
import Vault

/// Opens what is said of a patient without this node's index, which may be lost or not built again
/// yet: by the token index at another member's node, the catalogue and the keys.
///
/// What it gives has left receipts beside the node's journal. It changes nothing else, and a node
/// may be at work in the folder.
package struct PatientFinder: Sendable {
    private let directory: DataDirectory
    private let peers: FragmentPeers

    /// What was found.
    package struct Found: Sendable {
        /// As of when, in milliseconds since 1970: what was written later is not in it.
        package let timeMs: UInt64
        /// Resources as they are served, the patients first.
        package fileprivate(set) var resources: [(reference: String, json: [UInt8])] = []
        /// Those that are files, and are not opened here.
        package fileprivate(set) var files: [String] = []
        /// Records that do not open, and why.
        package fileprivate(set) var unopened: [String] = []
    }

    /// - Parameter peers: how other members' nodes are reached.
    package init(_ directory: DataDirectory, peers: FragmentPeers) {
        self.directory = directory
        self.peers = peers
    }

    /// Everything about the patients that have an identifier with this value; returns once the
    /// receipts are durable.
    ///
    /// - Parameter nowMs: milliseconds since 1970; what others share may be over by then.
    /// - Throws: `NodeError`: `notFound` where the token index has no such identifier, `conflict`
    ///   where there is no token index, `unavailable` where its holder does not answer, `damaged`
    ///   where it answers with something else, or where no receipt can be kept, `storageFull` where
    ///   the disk is too full for one.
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
        let state = try RocksLedgerStore(directory: directory.state, readOnly: true)
        defer { state.close() }
        let ledger = LedgerState(store: state)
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
        let posted = try await look(for: identifier, TokenReader(holder, root))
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
            // Everything may just have been handed over anew.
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
                found.unopened.append(
                    "\(locator): \((error as? NodeError)?.message ?? "\(error)")")
            }
        }
        found.resources.sort {
            let (first, second) = ($0.reference, $1.reference)
            let isFirst = first.hasPrefix("Patient/")
            return isFirst == second.hasPrefix("Patient/") ? first < second : isFirst
        }
        // Where nothing opens, it is known all the same that there is such a patient.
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

/// What a token index has of an identifier.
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

    init(_ holder: PeerProvider, _ root: SymmetricKey) {
        self.holder = holder
        self.root = root
    }

    /// `nil` where nothing was handed over under these keys.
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
