@testable import ChannelsContract
import Contracts
import Crypto
import Foundation
import LedgerCore
import StandardContracts
import SupplyChainContract
import SwiftProtobuf
import Testing

import struct LedgerCore.Digest

/// The states of main and two channels, with real proofs between them. Members 0 and 1 are in
/// channel `a`, 1 and 2 in `b`.
struct PackNetwork {
    static let channels = ["a": [0, 1], "b": [1, 2]]
    static let challengeMs: UInt64 = 1_000

    private var ledgers: [String: PackLedger] = [:]
    /// By channel and height.
    private(set) var anchors: [String: [SealedState]] = [:]
    private let key = SigningKey.ed25519(.init())

    subscript(name: String) -> StateOverlay {
        ledgers[name]?.state ?? StateOverlay(emptyWith: .standard)
    }

    /// Lot `P` has the packs 0 to 3 on main, and lot `Q` the packs 4 and 5 in channel `a`.
    init() throws {
        var main = try PackLedger()
        try main.commission(["0", "1", "2", "3"], lot: "P", expiry: "2030-01")
        var client = WireLightClientState()
        client.network = Digest.zero.bytes.field
        client.validators.members = [PackLedger.members[0].bytes.field]
        client.validators.keys = [try key.publicKey().bytes.field]
        for (name, places) in Self.channels {
            var terms = WireChannelState()
            var channel = main
            let members = places.map { PackLedger.members[$0] }
            terms.name = name
            terms.foundedMs = 1
            terms.challengeMs = Self.challengeMs
            terms.members = members.map(\.bytes.field)
            main.state.set(.channel(name), terms)
            channel.name = name
            channel.state = StateOverlay(emptyWith: .standard)
            channel.state.set(.lightClient, client)
            for member in members { channel.state.set(.member(member), WireMemberState()) }
            ledgers[name] = channel
        }
        ledgers["main"] = main
        for name in Self.channels.keys {
            try #require(try cross(name, on: name, by: 1, .send(Data())) == nil)
            try settle(name)
        }
        var lot = WireCommissionPacks()
        lot.product = PackToken.product(PackLedger.gtin).bytes.field
        lot.lot = PackToken.lotHash(PackLedger.gtin, "Q").bytes.field
        lot.expiryDay = try #require(ExpiryDate("2030-01")).day
        try #require(try cross("a", by: 0, .openLot(lot)) == nil)
        try settle("a")
        try #require(try commission(["4", "5"], lot: "Q", on: "a") == nil)
    }

    mutating func commission(_ serials: [String], lot: String, on name: String) throws
        -> RefusalReason?
    {
        try ledgers[name]?.commission(serials, lot: lot, expiry: "2030-01")
    }

    mutating func pass(ms: UInt64) { for name in ledgers.keys { ledgers[name]?.nowMs += ms } }

    /// Writes what a dishonest quorum would sign.
    mutating func forge(_ key: StateKey, _ value: some SwiftProtobuf.Message, on name: String) {
        ledgers[name]?.state.set(key, value)
    }

    @discardableResult
    mutating func apply(on name: String, by member: Int, _ fill: (inout WirePackStep) -> Void)
        throws -> RefusalReason?
    {
        do { return try ledgers[name]?.apply(by: member, fill) } catch let refusal as Refusal {
            return refusal.reason
        }
    }

    @discardableResult
    mutating func cross(
        _ channel: String, on name: String = "main", by member: Int = 1,
        _ step: WireCrossChannel.OneOf_Step
    ) throws -> RefusalReason? {
        try apply(on: name, by: member) {
            $0.cross.channel = channel
            $0.cross.step = step
        }
    }

    mutating func anchor(_ name: String) throws {
        var anchor = WireAnchorState()
        let sealed = try SealedState(self[name], of: name)
        anchor.height = UInt64(anchors[name]?.count ?? 0)
        anchor.stateRoot = try #require(sealed.block.header.stateRoot).bytes.field
        anchors[name, default: []].append(sealed)
        for key in [StateKey.anchor(name, height: anchor.height), .lastAnchor(name)] {
            ledgers["main"]?.state.set(key, anchor)
        }
    }

    /// - Parameter height: of an anchor; without it the frozen one, or else the last.
    func proof(_ keys: [StateKey], of name: String, at height: Int? = nil) throws -> Data {
        let all = anchors[name] ?? []
        let exit = try self["main"].packLink(name).exit
        var proof = WireEntriesProof()
        proof.height = UInt64(height ?? (exit.frozen ? Int(exit.height) : all.count - 1))
        proof.entries = try keys.map(all[Int(proof.height)].entry)
        return Wire.encode(proof).field
    }

    func proofOfMain(_ entry: StateKey) throws -> Data {
        let sealed = try SealedState(self["main"], of: "main")
        let origin = Checkpoint.origin(network: .zero, channel: "main")
        let log = sealed.block.tip.log
        var checkpoint = Checkpoint(origin: origin, size: log.size, root: log.root)
        let signer = NoteKey(
            name: "\(origin)/\(PackLedger.members[0])", algorithm: .cosignature,
            publicKey: try key.publicKey().bytes)
        checkpoint.signatures = [try signer.sign(checkpoint, timeSeconds: 1, with: key)]
        var proof = WireEntriesProof()
        proof.head.checkpoint = Data(checkpoint.note.utf8)
        proof.head.seal.header = sealed.block.header.bytes.field
        proof.entries = [try sealed.entry(entry)]
        return Wire.encode(proof).field
    }

    /// Delivers the next transfer, if there is one.
    @discardableResult
    mutating func deliver(_ channel: String, toMain: Bool) throws -> Bool {
        let (source, target) = toMain ? (channel, "main") : ("main", channel)
        let next = try self[target].packLink(channel).received
        guard try next < self[source].packLink(channel).sent else { return false }
        let key = StateKey.packTransfer(channel, next)
        let proof = try toMain ? proof([key], of: channel) : proofOfMain(key)
        return try cross(channel, on: target, .deliver(proof)) == nil
    }

    mutating func settle(_ channel: String) throws {
        while try deliver(channel, toMain: false) {}
        try anchor(channel)
        while try deliver(channel, toMain: true) {}
    }

    mutating func freeze(_ channel: String) throws {
        try cross(channel, .claimExit(true))
        pass(ms: Self.challengeMs)
        try #require(try cross(channel, .freeze(true)) == nil)
    }

    @discardableResult
    mutating func withdraw(
        _ token: Identifier, from channel: String, by member: Int, at height: Int? = nil
    ) throws -> RefusalReason? {
        var packs = WireWithdrawPacks()
        packs.proof = try proof([.pack(token)], of: channel, at: height)
        return try cross(channel, by: member, .withdraw(packs))
    }

    /// The state that main goes by: a frozen channel's is the one at which it froze.
    func binding(_ name: String) throws -> StateOverlay {
        let exit = try self["main"].packLink(name).exit
        return exit.frozen ? try #require(anchors[name])[Int(exit.height)].state : self[name]
    }

    /// A state with its Merkle tree.
    struct SealedState {
        let state: StateOverlay
        let block: ExecutedBlock

        init(_ state: StateOverlay, of name: String) throws {
            self.state = state
            block = try Execution(
                contracts: .standard, network: .zero, channel: name, ordering: .local,
                entry: { _ in nil }, page: { _ in nil }, isAccepted: { _ in false }, members: { [] }
            ).first(timeMs: 1) { $0 = state }
        }

        /// A valid proof only if the entry is present.
        func entry(_ key: StateKey) throws -> WireProvenState {
            func page(_ name: [UInt8]) -> [UInt8]? { block.pages.first { $0.name == name }?.bytes }
            let walk = try StateProof.walk(
                to: StateTree.path(of: key.bytes), root: StateTree.root(read: page), read: page)
            let place = try state.value(key).map(StateProof.Place.present) ?? .empty
            return WireProvenState(
                key: key.bytes, proof: StateProof(place: place, siblings: walk.siblings))
        }
    }
}
