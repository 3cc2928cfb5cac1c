/// Where a vault lies and how it spreads packs.
package struct VaultConfiguration: Sendable {
    /// Holds `catalogue`, `index/locations`, `keys/keyrings` and `cache`; made if absent.
    package var directory: String
    /// At least k + m; their order is part of the placement. A provider MUST keep its name.
    package var providers: [any StorageBackend]
    /// Where new fragments may lie; `nil` for anywhere.
    package var residency: Residency?
    /// Names of providers that fragments leave for others.
    package var draining: Set<String> = []
    package var scrubPace = ScrubPace()
    package var erasureCode = ErasureCode.standard
    /// Fragments beyond k that must be durable before a put succeeds: with 1, an acknowledged
    /// version survives the loss of any one provider even if another was away at the put.
    package var durableMargin = 1
    /// Cheaper providers for what nobody uses; `nil`: all packs stay where they are.
    package var cold: ColdTier?
    /// The day since 1970, by which it is told what nobody uses.
    package var today = VaultConfiguration.today
    /// Sealed local copies: beyond this those go that were not used for longest.
    package var cacheMaxBytes = 64 << 30
    /// What they leave free on their disk beyond `freeReserveBytes`: more than is written between
    /// two looks at it.
    package var cacheSparedBytes = 1 << 30
    /// Free space on the directory's device below which puts are refused as `full`: RocksDB stops
    /// for good when it meets a full device, so it must not come to that.
    package var freeReserveBytes = 64 << 20

    var patience = Patience()

    /// How often all fragments are looked over, and how fast.
    package struct ScrubPace: Hashable, Sendable {
        /// Over so many days one round is spread; with 0 there is none that nobody asks for.
        package var days = 7
        /// What is read and written in a second at most: half of what a slow disk does.
        package var bytesPerSecond = 64 << 20

        package init() {}
    }

    /// By the clock of this machine.
    package static let today: @Sendable () -> Int = {
        Posix.nowNanoseconds() / 1_000_000_000 / 86_400
    }

    /// How long a read waits for disks of this machine. Tests on a loaded machine have more.
    struct Patience: Sendable {
        var nearMilliseconds = Limits.nearPatienceMilliseconds
        /// For fragments to be made again.
        var mendSeconds = Limits.mendWaitSeconds
    }

    /// Throws `refused` where it contradicts itself, or where the residency policy leaves too few
    /// providers.
    package func check() throws(VaultError) { _ = try FragmentStore(self) }

    /// The usual layout: six directories `providers/1` … `providers/6` under `directory`.
    package init(directory: String, providers: [any StorageBackend]? = nil) {
        self.directory = directory
        self.providers =
            providers
            ?? (1...6).map {
                DirectoryProvider(name: "\($0)", path: "\(directory)/providers/\($0)")
            }
    }
}
