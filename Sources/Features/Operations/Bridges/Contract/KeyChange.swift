import ChannelsContract
package import Contracts
package import LedgerCore
import SwiftProtobuf

/// A checkpoint key names its successor, or resigns. A small network needs this: after a rotation
/// or a removal, no quorum of the old keys signs another checkpoint.
extension WireBridgeKeyChange {
    /// Of one member, that either ledger keeps.
    fileprivate static let keptMax = 8
    /// In one command; each may cost a signature check.
    fileprivate static let batchMax = 64

    /// - Parameter successor: `nil` if the member has been removed.
    package init(
        of member: Identifier, in network: Digest, from key: SigningKey, to successor: SigningKey?
    ) throws {
        self.init()
        self.member = member.bytes.field
        oldKey = try key.publicKey().bytes.field
        if let successor { newKey = try successor.publicKey().bytes.field }
        signature = try key.sign(statement(in: network)).field
    }

    /// A checkpoint has no zero byte, so its key can sign both.
    private func statement(in network: Digest) -> [UInt8] {
        var unsigned = self
        unsigned.signature = [UInt8]().field
        return Array("cairn/v1/bridge-key-change\0".utf8) + network.bytes + Wire.encode(unsigned)
    }

    fileprivate func isSigned(in network: Digest) -> Bool {
        guard [0, oldKey.count].contains(newKey.count), newKey != oldKey,
            let key = try? ParsedKey(PublicKey(scheme: .ed25519, bytes: [UInt8](oldKey)))
        else { return false }
        return key.verifies([UInt8](signature), over: statement(in: network))
    }
}

extension WireBridgeEnd {
    /// Of the member, if it has the key that is given up.
    func place(of change: WireBridgeKeyChange) -> Int? {
        validators.members.firstIndex(of: change.member)
            .flatMap { validators.keys[$0] == change.oldKey ? $0 : nil }
    }

    func applying(_ changes: [WireBridgeKeyChange]) -> WireBridgeEnd {
        var end = self
        for change in changes {
            guard let place = end.place(of: change) else { continue }
            if !change.newKey.isEmpty {
                end.validators.keys[place] = change.newKey
            } else if end.validators.members.count > 1 {
                end.validators.members.remove(at: place)
                end.validators.keys.remove(at: place)
                if !end.names.isEmpty { end.names.remove(at: place) }
            }
        }
        return end
    }
}

extension StateOverlay {
    private func announced() throws -> WireBridgeKeyChanges {
        try value(.bridgeKeyChanges, as: WireBridgeKeyChanges.self) ?? WireBridgeKeyChanges()
    }

    /// This network's latest rotations that have taken effect, oldest first.
    package func keyChanges() throws -> [WireBridgeKeyChange] {
        let current = Set(try validators().keys)
        return try announced().changes.filter { !current.contains($0.oldKey) }
            .suffix(WireBridgeKeyChange.batchMax)
    }

    /// Keeps a member's rotation for all relays, since its node soon destroys the old key.
    mutating func announce(_ change: WireBridgeKeyChange, in network: Digest) throws -> Bool {
        var list = try announced()
        if list.changes.contains(where: {
            ($0.member, $0.oldKey, $0.newKey) == (change.member, change.oldKey, change.newKey)
        }) {
            return false
        }
        guard let id = Identifier(change.member), !change.newKey.isEmpty,
            let member = try value(.member(id), as: WireMemberState.self),
            change.isSigned(in: network)
        else { throw Refusal(.malformed) }
        // A key that was replaced can name only the one that replaced it.
        let current = member.description_p.checkpointKey
        guard
            change.oldKey == current
                || change.newKey == current
                    && member.formerCheckpointKeys.last?.key == [UInt8](change.oldKey)
        else { return false }
        list.changes.removeAll { $0.member == change.member && $0.oldKey == change.oldKey }
        let own = list.changes.indices.filter { list.changes[$0].member == change.member }
        if own.count == WireBridgeKeyChange.keptMax { list.changes.remove(at: own[0]) }
        list.changes.append(change)
        set(.bridgeKeyChanges, list)
        return true
    }

    /// Takes the other network's changes. They are kept until a proof shows them, or an older one
    /// would undo them.
    mutating func follow(_ changes: [WireBridgeKeyChange], over before: WireBridgeState) throws
        -> Bool
    {
        guard changes.count <= WireBridgeKeyChange.batchMax else { throw Refusal(.malformed) }
        var bridge = before
        for change in changes {
            let end = bridge.remote.applying([change])
            let kept = bridge.keyChanges.count { $0.member == change.member }
            guard end != bridge.remote, kept < WireBridgeKeyChange.keptMax else { continue }
            guard change.isSigned(in: bridge.id) else { throw Refusal(.proofInvalid) }
            bridge.remote = end
            bridge.keyChanges.append(change)
        }
        guard bridge != before else { return false }
        set(.bridge(bridge.id), bridge)
        try publishEnd(of: bridge)
        return true
    }
}
