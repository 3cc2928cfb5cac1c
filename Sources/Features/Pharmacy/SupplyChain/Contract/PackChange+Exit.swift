import ChannelsContract
package import Contracts
import LedgerCore
import SwiftProtobuf

/// The exit from a channel that has stopped. All holders withdraw their packs from one anchored
/// state, in which each pack has one holder. Nothing that the channel does afterwards counts on
/// main.
extension PackChange {
    func claimExit(_ terms: WireChannelState, _ state: inout StateOverlay) throws {
        var link = try state.packLink(terms.name)
        guard link.received > 0, let anchor = try state.lastAnchor(of: terms.name) else {
            throw PackRefusal(.channelSilent)
        }
        guard !link.exit.frozen, try state.pendingExit(from: terms.name) == nil else { return }
        link.exit.claimant = member.bytes.field
        link.exit.height = anchor.height
        link.exit.deadlineMs = timeMs + terms.challengeMs
        state.set(.packLink(terms.name), link)
    }

    func freeze(_ terms: WireChannelState, _ state: inout StateOverlay) throws {
        var link = try state.packLink(terms.name)
        guard !link.exit.frozen else { return }
        guard let exit = try state.pendingExit(from: terms.name), timeMs >= exit.deadlineMs,
            let anchor = try state.lastAnchor(of: terms.name)
        else { throw PackRefusal(.exitNotDue) }
        link.exit.frozen = true
        link.exit.height = anchor.height
        state.set(.packLink(terms.name), link)
    }

    /// Entries of the state at which a channel was frozen, and of no other.
    func frozen(_ proof: [UInt8], _ name: String, _ state: StateOverlay) throws -> ProvenEntries {
        let exit = try state.packLink(name).exit
        guard exit.frozen else { throw PackRefusal(.exitNotDue) }
        let entries = try state.proven(proof, inChannel: name)
        guard entries.height == exit.height else { throw PackRefusal(.channelFrozen) }
        return entries
    }

    /// Takes back main's last transfer, if it never arrived.
    mutating func refund(_ entries: ProvenEntries, _ name: String, _ state: inout StateOverlay)
        throws
    {
        var link = try state.packLink(name)
        let arrived = try entries.value(.packLink(name), as: WirePackLink.self)?.received ?? 0
        guard link.sent > arrived else { throw PackRefusal(.proofStale) }
        link.sent -= 1
        state.set(.packLink(name), link)
        let transfer = try state.value(.packTransfer(name, link.sent), as: WirePackTransfer.self)
        try unlock(transfer?.groups.flatMap(\.members) ?? [], from: name, &state)
    }

    /// Takes a holder's units back. What was in transit returns to its sender. A repeated proof
    /// finds them unlocked, and nothing enters a frozen channel again.
    mutating func withdraw(_ packs: WireWithdrawPacks, _ name: String, _ state: inout StateOverlay)
        throws
    {
        let entries = try frozen([UInt8](packs.proof), name, state)
        let spoilt = Set([Identifier](packed: packs.spoilt))
        let dispensed = Set([Identifier](packed: packs.dispensed))
        let destroyed = Set([Identifier](packed: packs.destroyed))
        let held = Set([Identifier](packed: packs.held))
        let units = try entries.keys.map { key in
            guard let token = key.packToken,
                var unit = try entries.value(key, as: WirePackState.self)
            else { throw PackRefusal(.packUnknown) }
            // Older programs cannot decode such a state.
            guard keepsFacts || !unit.needsFacts else { throw PackRefusal(.proofInvalid) }
            // Its holder could have unbound it in the channel too.
            if !unit.fill.isEmpty { unit.status = .active }
            guard unit.canExit(with: member) else { throw PackRefusal(.packNotHeld, token) }
            if spoilt.contains(token) { unit.coldChainBroken = true }
            if held.contains(token) { unit.hold.raise(to: .quarantined) }
            if dispensed.contains(token) { unit.status = .dispensed }
            if destroyed.contains(token) { unit.status = .destroyed }
            return (token, unit)
        }
        try unlock(units, from: name, &state)
    }
}

extension StateOverlay {
    /// On main: the claim that a channel has stopped, unless a later anchor has defeated it or the
    /// channel is frozen. A closed channel's later anchor only changes the state that is frozen.
    package func pendingExit(from name: String) throws -> WirePackExit? {
        let link = try packLink(name)
        guard link.hasExit, !link.exit.frozen, let terms = try channel(name) else { return nil }
        let followsClosing =
            terms.isClosed && link.exit.deadlineMs >= terms.closedMs + terms.challengeMs
        return try followsClosing || lastAnchor(of: name)?.height == link.exit.height
            ? link.exit : nil
    }
}
