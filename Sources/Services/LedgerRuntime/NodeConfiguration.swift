package import Etcd
package import LedgerCore
package import NodeSupport
package import SearchIndex

/// What a node is told at its start. Everything else is in its data directory.
package struct NodeConfiguration: Sendable {
    package var directory: DataDirectory
    package var founding: FoundingPlan
    /// Space that is kept free for finishing what was accepted.
    package var reserveBytes: UInt64
    /// Bound of the sealed local copies.
    package var cacheBytesMax: Int
    /// For how many blocks back the state can be proved.
    package var stateHistoryBlocks: UInt64

    /// Under full load about a minute, on a quiet ward days; the pages of more cost disk.
    package static let stateHistoryBlocksDefault: UInt64 = 1_024
    /// Bounds of files.
    package var files = FileLimits()
    /// Keys of other logs whose checkpoints this node cosigns as a witness.
    package var witnessedLogs: [NoteKey] = []
    /// Witnesses outside of the network that are shown this log's checkpoints.
    package var witnesses: [OutsideWitness] = []
    /// Whether keyrings are sealed by X25519 alone between this node and others that say the same:
    /// for networks whose keys must lie in devices that know nothing newer.
    package var sealsByX25519 = false
    /// A folder on another disk, where emergencies are noted when the node's own is full.
    package var emergencyJournal: String?
    /// Timestamps from outside; `nil` for none.
    package var timestamps: TimestampPlan?
    /// Bytes of fragments that this node keeps for each other member; `nil` for none at all.
    package var hostedBytesMax: Int?
    /// How often a root over the receipts of reads goes onto the ledger at most; `nil`: only when
    /// somebody asks for a list of them.
    package var accessCommitMs: UInt64? = 1_000
    /// How nodes are reached that keep fragments for this one.
    package var fragmentPeers: FragmentPeers?
    /// How etcd is reached. Endpoints, if there are any, replace those on the ledger.
    package var etcd = EtcdSettings()
    /// The thresholds by which the index chooses its query plans.
    package var indexPlanning = IndexPlanning()

    package init(
        directory: DataDirectory, founding: FoundingPlan = FoundingPlan(),
        reserveBytes: UInt64 = SpaceGuard.reserveBytesDefault, cacheBytesMax: Int = 64 << 30,
        stateHistoryBlocks: UInt64 = stateHistoryBlocksDefault
    ) {
        self.directory = directory
        self.founding = founding
        self.reserveBytes = reserveBytes
        self.cacheBytesMax = cacheBytesMax
        self.stateHistoryBlocks = stateHistoryBlocks
    }
}
