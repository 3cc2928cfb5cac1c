import CairnKit
import Channels
import ChannelsContract
import SupplyChainContract
import SwiftProtobuf

/// Exits a channel using only this node's copy of it, without help from other members.
extension PackBridge {
    /// Claims that the channel has stopped, unless that is claimed or settled.
    ///
    /// - Returns: where the exit stands, in words.
    @discardableResult
    func claimExit() async throws -> String {
        // Without the anchored state, this member could take nothing out.
        try await requireCurrent()
        if try isFrozen { return "channel \(name) is frozen, and its packs return to main" }
        var before = ""
        if try main.overlay.pendingExit(from: name) == nil {
            if try link(on: main).hasExit { before = "a later anchor defeated the last claim; " }
            // Else this node's own next anchor would defeat the claim.
            await FailureLog.attempt("anchoring a channel before an exit") {
                try await proofs.anchorFinal(channel)
            }
            try await submit(.claimExit(true), to: main)
        }
        let deadline = Instant.format(Int64(clamping: try link(on: main).exit.deadlineMs))
        return "\(before)the packs of \(name) return to main at \(deadline)"
            + (try isClosed ? "" : ", unless a member anchors a later state")
    }

    /// Empties both queues of a frozen channel, and takes this member's units back.
    func finishExit() async throws {
        let height = try link(on: main).exit.height
        let last = try entry(.packLink(name), as: WirePackLink.self, at: height)
        while case let next = try link(on: main).received, next < last.value?.sent ?? 0 {
            let proof = try proofs.anchored(channel, [.packTransfer(name, next)], at: height)
            try await submit(.deliver(proof.field), to: main)
        }
        while try link(on: main).sent > last.value?.received ?? 0 {
            try await submit(.refund(last.proof.field), to: main)
        }
        var batch = [Identifier]()
        var bytes = 0
        for unit in try ownUnits(at: height) {
            if bytes + unit.bytes > Packs.transferBytesMax {
                try await withdraw(batch, at: height)
                batch = []
                bytes = 0
            }
            batch.append(unit.token)
            bytes += unit.bytes
        }
        if !batch.isEmpty { try await withdraw(batch, at: height) }
    }

    /// What this member held and main still lacks, with the size of each proof. Containers come
    /// before their contents.
    private func ownUnits(at height: UInt64) throws -> [(token: Identifier, bytes: Int)] {
        var units: [(token: Identifier, bytes: Int)] = []
        var parents: [Identifier: Identifier] = [:]
        try channel.engine.state.entries(prefix: StateKey.packPrefix) { bytes, value in
            let key = StateKey(bytes: bytes)
            guard let token = key.packToken,
                try Wire.entry(WirePackState.self, from: value).members.contains(member),
                try main.overlay.pack(token)?.away ?? name == name
            else { return }
            let (proof, unit) = try entry(key, as: WirePackState.self, at: height)
            guard let unit, unit.canExit(with: member) else { return }
            units.append((token, proof.count))
            parents[token] = Identifier(unit.parent)
        }
        func depth(_ token: Identifier) -> Int {
            Array(sequence(first: token) { parents[$0] }.prefix(parents.count + 1)).count
        }
        return units.map { (depth($0.token), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// Withdraws units from the anchored state. Also reports those that were spoilt, held,
    /// dispensed or destroyed in this node's later blocks, which main never anchored.
    func withdraw(_ tokens: [Identifier], at height: UInt64) async throws {
        var packs = WireWithdrawPacks()
        packs.proof = try proofs.anchored(channel, tokens.map(StateKey.pack), at: height).field
        let state = channel.overlay
        for token in tokens {
            guard let unit = try state.pack(token) else { continue }
            if unit.coldChainBroken { packs.spoilt += token.bytes }
            if unit.isHeld, try Packs.keepsFacts(main.overlay) { packs.held += token.bytes }
            // A prescription is filled only after its pack's binding is anchored.
            if unit.status == .dispensed, unit.fill.isEmpty { packs.dispensed += token.bytes }
            if unit.status == .destroyed { packs.destroyed += token.bytes }
        }
        try await submit(.withdraw(packs), to: main)
    }

    func entry<Value: SwiftProtobuf.Message>(
        _ key: StateKey, as type: Value.Type, at height: UInt64
    ) throws -> (proof: [UInt8], value: Value?) {
        let proof = try proofs.anchored(channel, [key], at: height)
        return (proof, try main.overlay.proven(proof, inChannel: name).value(key, as: type))
    }
}
