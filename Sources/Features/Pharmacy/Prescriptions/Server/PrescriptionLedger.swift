import CairnKit
import PrescriptionsContract

/// This node's reads of the contract's state, and its commands.
struct PrescriptionLedger: Sendable {
    let access: AccessControl

    /// How long a node waits for a block that another member already has.
    private static let lagMs = 5_000

    var state: LedgerState { access.state }
    private var engine: LedgerEngine { access.records.committer.engine }
    var height: UInt64 { engine.heads.height }

    /// The time that the next block will have at least.
    var nowMs: UInt64 { max(access.clock(), engine.head.tip.timeMs) }

    /// A prescription, which counts as cancelled once its issuer has left the network.
    func entry(_ id: Digest) throws -> WirePrescriptionState? {
        guard var entry = try state.overlay.value(.prescription(id), as: WirePrescriptionState.self)
        else { return nil }
        if entry.cancelledMs == 0, let issuer = try Identifier(entry.member).flatMap(state.member) {
            entry.cancelledMs = issuer.untilMs
        }
        return entry
    }

    private var main: ChannelLedger { access.services[Ledgers.self].main }

    /// Waits until a fill is confirmed, or its undoing if it was undone.
    func settle(_ id: Identifier) async throws {
        guard let fill = try fill(id) else { return }
        let name = DispenseRecord.reference(of: id)
        try await main.settle(
            try decision(fill), fill.undoneMs == 0 ? name : "undoing \(name)",
            warning: fill.undoneMs == 0 ? "do not hand anything over" : "do not dispense it again")
    }

    /// Whether that is so now.
    func isSettled(_ fill: WireFillState) throws -> Bool { try main.isSettled(try decision(fill)) }

    private func decision(_ fill: WireFillState) throws -> Decision {
        let issuer = try Digest(fill.prescription).flatMap(entry)?.member
        return Decision(
            at: .time(max(fill.atMs, fill.undoneMs)), isOwn: issuer == access.member.bytes.field)
    }

    /// One of this member's fills.
    func fill(_ id: Identifier) throws -> WireFillState? {
        try state.overlay.value(.fill(id, of: access.member), as: WireFillState.self)
    }

    func forEachFill(_ visit: (Identifier, WireFillState) throws -> Void) throws {
        let prefix = StateKey.fillPrefix(of: access.member)
        try state.entries(prefix: prefix) { key, value in
            guard let id = Identifier(key.dropFirst(prefix.count)) else { return }
            try visit(
                id,
                try Wire.decode(
                    WireFillState.self, from: value, what: "fill", limitBytes: value.count))
        }
    }

    func name(of member: Identifier) throws -> String {
        try state.member(member)?.description_p.name ?? "another member"
    }

    /// Who signed a version of a record, and what. This node checked the signature when it executed
    /// the block. `nil` if it does not have that block, because it began with a snapshot.
    func signature(on record: Identifier, version: UInt32, in transaction: Digest?) throws
        -> (author: Identifier, commitment: Commitment, isOwnKey: Bool)?
    {
        guard let transaction, let place = try state.store.transaction(transaction) else {
            throw OrderDisclosure.altered
        }
        guard try state.store.block(place.height)?.isHere == true,
            let found = try access.records.reader.accepted(transaction)?.transaction
        else { return nil }
        guard found.intent.contract == Contracts.Name.records.rawValue,
            let write = try RecordsCommand.writes(found.intent.command)
                .first(where: { $0.record == record && $0.previous + 1 == version })
        else { throw OrderDisclosure.altered }
        return (
            found.intent.author, write.commitment, found.stamps.contains { $0.purpose == .author }
        )
    }

    var isActive: Bool {
        get throws {
            try ContractVersions.isActive(
                Contracts.Name.prescriptions.rawValue, Contracts.version, state.overlay)
        }
    }

    func requireActive() throws {
        guard try !isActive else { return }
        throw NodeError(
            .conflict, "this network has not activated the contract prescriptions",
            hint: "an administrator proposes it with `cairn network activate`")
    }

    /// Submits a command and waits for its block; gives the reason if it was refused.
    func submit(_ command: WirePrescriptionCommand.OneOf_Command) async throws -> RefusalReason? {
        var wire = WirePrescriptionCommand()
        wire.command = command
        return try await engine.act(.prescriptions, Wire.encode(wire), nowMs: access.clock())
            .refusal
    }

    /// Waits until this node has applied a block.
    func reach(_ wanted: UInt64) async throws {
        guard height < wanted, await !engine.heads.wait(above: wanted - 1, atMostMs: Self.lagMs)
        else { return }
        throw NodeError(
            .unavailable, "this node has yet to catch up with the ledger",
            hint: "try again in a moment")
    }

    /// A record's entry. A node that does not order may be behind, so it waits for one.
    func awaitRecord(_ record: Identifier) async throws -> WireRecordState? {
        let end = ContinuousClock.now + .milliseconds(Self.lagMs)
        while true {
            let seen = height
            if let entry = try state.record(record) { return entry }
            let leftMs = (end - .now).wholeMilliseconds
            guard engine.ordering.decidesElsewhere, leftMs > 0,
                await engine.heads.wait(above: seen, atMostMs: leftMs)
            else { return nil }
        }
    }
}
