import ChainStore
import Contracts
import Identity
import LedgerRuntime
import NodeSupport
import RecordStore
import Vault

/// Rebuilds a stopped node's lost catalogue from the fragments.
struct LostCatalogue: Sendable {
    private let directory: DataDirectory
    private let contracts: ContractRegistry
    private let peers: FragmentPeers

    /// The result of a rebuild.
    struct Outcome: Sendable {
        /// Packs that are in the catalogue again.
        let packs: Int
        /// Packs with too few fragments left, and why.
        let lost: [String]
        /// Backends that could not be listed, and why. No pack depended on them.
        let unlisted: [String]
    }

    /// - Parameter peers: the transport to peer storage backends.
    init(_ directory: DataDirectory, contracts: ContractRegistry, peers: FragmentPeers) {
        self.directory = directory
        self.contracts = contracts
        self.peers = peers
    }

    /// Reads all packs, which takes as long as reading all that is stored.
    ///
    /// - Throws: `NodeError`: `conflict` while a node holds the folder, and where it has a
    ///   catalogue; `notFound` where there is no network in it; `unavailable` if backends that
    ///   cannot be listed or read may hold missing packs.
    func rebuild() async throws -> Outcome {
        let lock = try directory.lock()
        defer { lock.release() }
        guard FileSystem.exists(directory.genesis) else {
            throw NodeError(
                .notFound, "\(directory.path) holds no network: genesis.cairn is missing",
                hint: "specify a node's data directory with --data DIR")
        }
        let isThere =
            try FileSystem.exists(directory.catalogue)
            && !FileSystem.names(in: directory.catalogue).isEmpty
        guard !isThere else {
            throw NodeError(
                .conflict, "\(directory.catalogue) already holds a catalogue",
                hint: "if cairn verify --data reports it as damaged, move it away and keep it"
            )
        }
        let identity = try NodeIdentity.open(directory)
        let state = try RocksLedgerStore(directory: directory.state, readOnly: true)
        defer { state.close() }
        let ties = ProviderTies(
            directory, identity, LedgerState(store: state, contracts: contracts), peers)
        do {
            let outcome = try await CatalogueRebuild.run(
                try ties.connect(try ProvidersFile.configuration(directory)),
                storageRootKey: identity.keys.storageRoot,
                earlierRootKeys: identity.keys.earlierStorageRoots,
                signer: CatalogueSigning.signer(identity.keys))
            return Outcome(
                packs: outcome.packs, lost: outcome.lost.map { "\($0)" }, unlisted: outcome.unlisted
            )
        } catch let error as CatalogueRebuild.Incomplete {
            throw NodeError(
                .unavailable,
                "no catalogue was written, because unavailable backends may hold missing packs: "
                    + error.failures.joined(separator: "; "),
                hint: "restore access and run the command again; if a backend is lost for good, "
                    + "point its entry in providers.json at an empty directory")
        }
    }
}
