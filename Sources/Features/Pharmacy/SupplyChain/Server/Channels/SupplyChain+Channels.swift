package import CairnKit
import ChannelsContract
import EPCIS
package import SupplyChainContract
import SwiftProtobuf

/// Packs on this member's private channels.
extension SupplyChain {
    func bridge(to channel: ChannelLedger) -> PackBridge {
        PackBridge(main: ledgers.main, channel: channel, member: member, clock: records.clock)
    }

    /// The name of its ledger, unless that is main.
    var channelName: String? { ledger.isMain ? nil : ledger.name }

    /// The service on main, and on each channel that still has packs.
    func everywhere() throws -> [SupplyChain] {
        try ([ledgers.main] + ledgers.channels.filter { try !bridge(to: $0).isFrozen }).map(on)
    }

    /// What lists of stock and shipments cover: its channel, or from main every ledger.
    var listed: [SupplyChain] { ([ledger] + (ledger.isMain ? ledgers.channels : [])).map(on) }

    /// The channels of which this node has no current copy.
    func outdatedChannels() throws -> [String] {
        try ledgers.names.filter { try ledgers[$0].map(bridge)?.isBehind ?? true }
    }

    /// A channel's state overlaid with main's registrations, recalls and broken cold chains, so
    /// that these take effect before their transfers arrive.
    var channelOverlay: StateOverlay {
        let main = records.state
        let own = ledger.engine.state
        return StateOverlay(
            contracts: main.registry,
            base: { bytes in
                let key = StateKey(bytes: bytes)
                if StateKey.registrationPrefixes.contains(where: { bytes.starts(with: $0) }) {
                    return try main.overlay.value(key)
                }
                guard let token = key.packToken,
                    try main.overlay.pack(token)?.coldChainBroken == true,
                    var pack = try own.overlay.pack(token)
                else { return try own.overlay.value(key) }
                pack.coldChainBroken = true
                return Wire.encode(pack)
            }, members: { try own.members() })
    }

    /// Checks a scan on the ledger that has the pack, or on main if this member cannot see that.
    package func locate(_ text: String) throws -> (check: PackCheck, ledger: ChannelLedger) {
        var found = try find(text)
        try found.check.requireLot(ledgers.main.overlay)
        return found
    }

    private func find(_ text: String) throws -> (check: PackCheck, ledger: ChannelLedger) {
        var onMain = try on(ledgers.main).check(text)
        if onMain.pack?.away.isEmpty == true { return (onMain, ledgers.main) }
        var unseen = Set(onMain.channels)
        for channel in ledgers.channels where onMain.pack?.away ?? channel.name == channel.name {
            // An old copy would call a dispensed pack genuine, and a new one counterfeit.
            if try bridge(to: channel).isBehind { continue }
            let check = try on(channel).check(text)
            if check.verdict == .unknownSerial {
                unseen.remove(channel.name)
            } else if try check.verdict == .inChannel
                || check.verdict == .genuine && bridge(to: channel).isFrozen
            {
                onMain.confirm(true)
            } else {
                return (check, channel)
            }
        }
        if onMain.pack == nil, !onMain.channels.isEmpty, unseen.isEmpty { onMain.confirm(false) }
        return (onMain, ledgers.main)
    }

    /// Moves units from its ledger to another, of which one is main.
    ///
    /// - Parameter seed: the same for each attempt at one request.
    func move(_ units: [EventPlan.Unit], to target: ChannelLedger, by caller: Caller, seed: String)
        async throws
    {
        guard ledger.isMain != target.isMain else {
            throw NodeError(
                .badRequest, "packs move between main and a private channel",
                hint: "use --to NAME on main, and --channel NAME --to main for the way back")
        }
        let bridge = bridge(to: ledger.isMain ? target : ledger)
        try requireActive(Packs.channelsVersion)
        try await bridge.connect()
        var plan = EventPlan(self, caller: caller)
        plan.eventKey = seed
        for unit in units { plan.name(unit.token, as: unit.epc) }
        try plan.add(units) { step, tokens in
            step.cross.channel = bridge.name
            step.cross.send = tokens
        }
        // The other ledger would leave such a pack out, and so lock it for good.
        let other = target.overlay
        for (token, unit) in try overlay.contents(of: units.map(\.token))
        where try other.pack(token)?.lot ?? unit.lot != unit.lot {
            let label = units.first { $0.token == token }?.epc.label ?? "a pack in a container"
            throw EventPlan.Refused(
                reason: "\(label): another lot has this serial number on \(target.name)")
        }
        try await submit(plan.steps)
        do {
            try await bridge.deliver(to: target)
            if !target.isMain { try await bridge.confirm() }
        } catch let error as NodeError
            where error.code == .unavailable
        {
            throw NodeError(
                .unavailable, "the packs have left \(ledger.name), but \(error.message)",
                hint: "the node finishes the move by itself")
        }
    }

    /// Claims that its channel has stopped.
    func exit() async throws -> PackOutcome {
        guard !ledger.isMain else {
            throw NodeError(
                .badRequest, "an exit leaves a private channel", hint: "name it with --channel")
        }
        return PackOutcome(summary: try await bridge(to: ledger).claimExit())
    }
}
