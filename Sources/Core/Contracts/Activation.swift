import LedgerCore

/// Commands of the members contract, from its version 2 on, that begin, pause and resume contracts
/// (docs/design/ledger.md).
enum Activation {
    /// Longest name of a release in bytes: `0.10.2`, with room.
    static let releaseBytesMax = 32

    /// Schedules contract versions for a future height. Only one activation can be pending.
    static func activate(
        _ command: WireActivate, _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        try check(command.versions)
        guard isRelease(command.release) else { throw Refusal(.malformed) }
        var table = try ContractVersions.table(state)
        guard !table.hasPending else { throw Refusal(.activationWaits) }
        guard command.height > context.height else { throw Refusal(.heightPassed) }
        for version in command.versions {
            guard let row = table.contracts.first(where: { $0.name == version.contract }) else {
                continue
            }
            // Versions only go forward, also the oldest one.
            guard version.oldest == 0 || version.oldest >= row.oldest else {
                throw Refusal(.malformed)
            }
            let retires = version.version == row.newest && version.oldest > row.oldest
            guard version.version > row.newest || retires else { throw Refusal(.alreadyExists) }
        }
        let next = rows(table.contracts, command.versions)
        let members = next.first { $0.name == Contracts.Name.members.rawValue }
        // The result must include a `members` version that supports further activations.
        guard let members, members.newest >= ContractVersions.membersVersion,
            next.count <= ContractVersions.contractsMax,
            table.begun.count < ContractVersions.activationsMax
        else { throw Refusal(.malformed) }
        table.pending = command
        let delay = ContractVersions.delay(in: command.height)
        if let delay {
            table.pending.height = (state.memo.replayedHeight ?? context.height) &+ delay
        }
        if state.memo.isMembershipOnly { state.memo.isPendingRelative = delay != nil }
        state.set(.contracts, table)
    }

    /// Cancels the pending activation, identified by its height.
    static func cancel(_ command: WireCancelActivation, _ state: inout StateOverlay) throws {
        var table = try ContractVersions.table(state)
        guard try ContractVersions.isPending(at: command.height, state) else {
            throw Refusal(.unknownSubject)
        }
        table.clearPending()
        state.set(.contracts, table)
    }

    /// Pauses or resumes a contract, from the next transaction on.
    static func pause(_ contract: String, _ paused: Bool, _ state: inout StateOverlay) throws {
        // Without the members contract nothing could be resumed.
        guard contract != Contracts.Name.members.rawValue else { throw Refusal(.notPausable) }
        var table = try ContractVersions.table(state)
        guard let index = table.contracts.firstIndex(where: { $0.name == contract }) else {
            throw Refusal(.unknownSubject)
        }
        // Break-glass cannot be paused. This follows the lookup, so that ledgers without the
        // contract keep their refusal reason.
        guard contract != Contracts.Name.emergency.rawValue else { throw Refusal(.notPausable) }
        guard table.contracts[index].paused != paused else { throw Refusal(.alreadyExists) }
        table.contracts[index].paused = paused
        state.set(.contracts, table)
    }

    /// Checks the count, names, order and numbers of a version list.
    static func check(_ versions: [WireContractVersion]) throws {
        guard (1...ContractVersions.contractsMax).contains(versions.count),
            versions.allSatisfy({
                Name.isValid($0.contract) && $0.version > 0 && $0.oldest <= $0.version
            }),
            zip(versions, versions.dropFirst()).allSatisfy({ $0.contract < $1.contract })
        else { throw Refusal(.malformed) }
    }

    /// The contracts after an activation, by name.
    static func rows(
        _ before: [WireActiveContract], _ versions: [WireContractVersion]
    ) -> [WireActiveContract] {
        var rows = before
        for version in versions {
            if let index = rows.firstIndex(where: { $0.name == version.contract }) {
                rows[index].newest = version.version
                if version.oldest > 0 { rows[index].oldest = version.oldest }
            } else {
                rows.append(WireActiveContract(version))
            }
        }
        return rows.sorted { $0.name < $1.name }
    }

    private static func isRelease(_ text: String) -> Bool {
        (1...releaseBytesMax).contains(text.utf8.count)
            && text.utf8.allSatisfy {
                (0x61...0x7a).contains($0) || (0x30...0x39).contains($0) || $0 == 0x2d
                    || $0 == 0x2e
            }
    }
}

/// An activation's height may count from the block that accepts it, since nobody knows in advance
/// when its last signature comes.
extension ContractVersions {
    /// No ledger reaches this height.
    private static let relativeBase: UInt64 = 1 << 62

    /// The `members` version that shows that no running node takes a relative height for an
    /// absolute one, as releases before 0.7.0 do.
    package static let relativeVersion: UInt32 = 6

    /// The height that stands for so many blocks after the accepting one.
    package static func relativeHeight(after blocks: UInt32) -> UInt64 {
        relativeBase + UInt64(blocks)
    }

    /// The blocks of a relative height; `nil` for an absolute one.
    package static func delay(in height: UInt64) -> UInt64? {
        height > relativeBase && height <= relativeHeight(after: .max) ? height - relativeBase : nil
    }

    /// Whether an activation is pending for a height. Of a relative one, a proof gives a lower
    /// bound.
    package static func isPending(at height: UInt64, _ state: StateOverlay) throws -> Bool {
        let table = try table(state)
        let isBound = state.memo.isPendingRelative && state.memo.replayedHeight == nil
        return table.hasPending
            && (isBound ? table.pending.height <= height : table.pending.height == height)
    }

    /// Tells a replay of the membership transactions which block the next ones are in.
    package static func noteReplayed(height: UInt64, _ state: StateOverlay) {
        state.memo.replayedHeight = height
    }
}
