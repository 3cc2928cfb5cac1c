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
    /// Size limit of the local cache of encrypted records.
    package var cacheBytesMax: Int
    /// For how many blocks back the state can be proved.
    package var stateHistoryBlocks: UInt64

    /// About a minute under full load, or days on a quiet ward; more costs disk space.
    package static let stateHistoryBlocksDefault: UInt64 = 1_024
    /// File size limits.
    package var files = FileLimits()
    /// Keys of other logs whose checkpoints this node cosigns as a witness.
    package var witnessedLogs: [NoteKey] = []
    /// Witnesses outside of the network that are shown this log's checkpoints.
    package var witnesses: [OutsideWitness] = []
    /// Whether keyrings sent to nodes with the same setting are encrypted with X25519 alone, for
    /// networks whose keys must be in devices that support nothing newer.
    package var sealsByX25519 = false
    /// Whether an ordering node orders although no member confirms that it was not replaced.
    package var ordersAlone = false
    /// After how many days somebody can approve an erasure that they requested themselves.
    package var erasureDelayDays = 7
    /// A directory on another disk for break-glass journals, in case the node's own is full.
    package var emergencyJournal: String?
    /// Timestamps from outside; `nil` for none.
    package var timestamps: TimestampPlan?
    /// Bytes of fragments that this node keeps for each other member; `nil` for none at all.
    package var hostedBytesMax: Int?
    /// Whether other members can connect, and so may have joined.
    package var listensToPeers = false
    /// Whether the data directory may have gone back to a snapshot since the last run.
    package var mayBeOlder = false
    /// Minimum interval between audit log roots on the ledger; `nil` commits one only when somebody
    /// asks for a list of audit events.
    package var accessCommitMs: UInt64? = 1_000
    /// How nodes are reached that keep fragments for this one.
    package var fragmentPeers: FragmentPeers?
    /// How etcd is reached. Endpoints, if there are any, replace those on the ledger.
    package var etcd = EtcdSettings()
    /// The thresholds by which the index chooses its query plans.
    package var indexPlanning = IndexPlanning()
    /// Is told how far a long step of the start is, from 0 to 1.
    package var startProgress: @Sendable (_ step: String, _ done: Double) -> Void = { _, _ in }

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
