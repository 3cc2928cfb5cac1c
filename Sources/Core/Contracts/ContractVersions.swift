package import LedgerCore

/// Which versions of which contracts a ledger runs: an entry of the state, changed by the majority
/// of its members, from a height on (docs/design/ledger.md).
///
/// Whether a version is accepted follows from the state alone, never from what this program has, so
/// that programs of different age decide alike; one that lacks a version stops before the block in
/// which it begins.
package enum ContractVersions {
    /// The most contracts on a ledger, and so in one activation.
    static let contractsMax = 64
    /// Activations in a ledger's life; the state keeps their heights.
    static let activationsMax = 1_000
    /// The `members` version that adds activations, pauses and the voter set.
    static let membersVersion: UInt32 = 2
    /// The `members` version that adds custom roles and makes all contracts stricter.
    static let strictVersion: UInt32 = 4
    /// The version of the records contract from which officers and administrators write.
    package static let officersVersion: UInt32 = 3

    /// What a ledger runs that was founded before versions were in the state.
    private static let before: WireContractsState = {
        var table = WireContractsState()
        table.contracts = [Contracts.Name.members, .people, .records].map { name in
            var row = WireActiveContract()
            row.name = name.rawValue
            row.oldest = 1
            row.newest = 1
            return row
        }
        return table
    }()

    /// The version table; `nil` on a ledger founded without one, until its first activation.
    static func entry(_ state: StateOverlay) throws -> WireContractsState? {
        try state.value(.contracts, as: WireContractsState.self)
    }

    /// The active contract versions.
    package static func table(_ state: StateOverlay) throws -> WireContractsState {
        try entry(state) ?? before
    }

    /// Whether a version is accepted at present.
    package static func isActive(
        _ contract: String, _ version: UInt32, _ state: StateOverlay
    ) throws -> Bool {
        try table(state).contracts.contains {
            $0.name == contract && $0.oldest <= version && version <= $0.newest
        }
    }

    /// Whether the stricter rules, which apply to commands of all versions, are active.
    ///
    /// If so, every running node also understands the peer messages added with them, because older
    /// nodes have halted.
    package static func isStrict(_ state: StateOverlay) throws -> Bool {
        try table(state).contracts.contains {
            $0.name == Contracts.Name.members.rawValue && $0.newest >= strictVersion
        }
    }

    /// Whether the members have paused a contract.
    package static func isPaused(_ contract: String, _ state: StateOverlay) throws -> Bool {
        try table(state).contracts.contains { $0.name == contract && $0.paused }
    }

    /// The intent's contract; throws unless that version is active and not paused.
    static func active(_ intent: Intent, _ state: StateOverlay) throws -> Contracts.Name {
        let entry = try entry(state)
        let rows = (entry ?? before).contracts
        guard let row = rows.first(where: { $0.name == intent.contract }) else {
            throw Refusal(.unknownContract)
        }
        guard row.oldest <= intent.contractVersion, intent.contractVersion <= row.newest else {
            // Ledgers without a version table must keep their old refusal reason for replay.
            throw Refusal(entry == nil ? .unknownContract : .versionNotActive)
        }
        guard !row.paused else { throw Refusal(.contractPaused) }
        let name = Contracts.Name(rawValue: row.name)
        guard state.contracts.versions(of: name)?.contains(intent.contractVersion) == true else {
            throw LackedVersion(row.name, intent.contractVersion)
        }
        return name
    }

    /// Whether an intent activates or cancels versions on a ledger still at `members` 1.
    static func isFirst(_ intent: Intent, _ state: StateOverlay) throws -> Bool {
        guard intent.contract == Contracts.Name.members.rawValue,
            intent.contractVersion == membersVersion,
            try !isActive(intent.contract, membersVersion, state),
            let command = WireMembersCommand(command: intent.command)
        else { return false }
        switch command.command {
        case .activate, .cancelActivation: return true
        default: return false
        }
    }

    /// Writes the version table from the genesis; an empty list leaves the ledger without one.
    static func found(_ versions: [WireContractVersion], state: inout StateOverlay) throws {
        guard !versions.isEmpty else { return }
        try Activation.check(versions)
        var table = WireContractsState()
        table.contracts = versions.map(WireActiveContract.init)
        try requireKnown(table, to: state.contracts, release: "")
        for row in table.contracts { try Migration.run(row.name, from: 0, to: row.newest, &state) }
        state.set(.contracts, table)
    }

    /// Applies a due activation and its migrations, before the block's transactions.
    ///
    /// - Throws: `LackedVersion` if this program lacks a version.
    package static func begin(height: UInt64, state: inout StateOverlay) throws {
        guard var table = try entry(state), table.hasPending, table.pending.height <= height else {
            return
        }
        let pending = table.pending
        let before = table.contracts
        table.contracts = Activation.rows(before, pending.versions)
        try requireKnown(table, to: state.contracts, release: pending.release)
        table.clearPending()
        table.begun.append(pending.height)
        state.set(.contracts, table)
        for version in pending.versions {
            let row = before.first { $0.name == version.contract }
            try Migration.run(
                version.contract, from: row?.newest ?? 0, to: version.version, &state)
        }
        try Validators.update(at: height, &state)
    }

    /// The contract version that this program lacks for the block at `height`, if any.
    package static func lacked(at height: UInt64, _ state: StateOverlay) throws -> LackedVersion? {
        let table = try table(state)
        do {
            try requireKnown(table, to: state.contracts, release: "")
            if table.hasPending, table.pending.height <= height {
                var next = table
                next.contracts = Activation.rows(table.contracts, table.pending.versions)
                try requireKnown(next, to: state.contracts, release: table.pending.release)
            }
            return nil
        } catch let lacked as LackedVersion {
            return lacked
        }
    }

    private static func requireKnown(
        _ table: WireContractsState, to contracts: ContractRegistry, release: String
    ) throws {
        for row in table.contracts {
            guard contracts.versions(of: .init(rawValue: row.name))?.contains(row.newest) == true
            else { throw LackedVersion(row.name, row.newest, release: release) }
        }
    }
}

/// A ledger runs, or is about to, a version of a contract that this program does not have.
package struct LackedVersion: Error, Hashable, Sendable {
    package let contract: String
    package let version: UInt32
    /// The release of Cairn that the activation named; empty where it is not known any more.
    package let release: String

    init(_ contract: String, _ version: UInt32, release: String = "") {
        self.contract = contract
        self.version = version
        self.release = release
    }

    /// Names the missing version and, if known, the release that has it.
    package var message: String {
        let needed = release.isEmpty ? "" : "; Cairn \(release) supports it"
        return "this build lacks version \(version) of the contract \(contract)\(needed)"
    }
}

extension WireActiveContract {
    /// A contract that is new to a ledger.
    init(_ version: WireContractVersion) {
        self.init()
        name = version.contract
        newest = version.version
        oldest = version.oldest == 0 ? version.version : version.oldest
    }
}
