package import LedgerCore
import SwiftProtobuf

/// The key of one state entry: a letter for the kind, then the id.
package struct StateKey: Hashable, Sendable {
    let key: ByteKey
    package var bytes: [UInt8] { key.bytes }

    /// A key with a one-letter kind. Contracts that are newer than Cairn 0.4.0 use
    /// `init(contract:_:)` instead, which cannot collide.
    package init(_ kind: Unicode.Scalar, _ id: [UInt8]) {
        var bytes = [UInt8]()
        bytes.reserveCapacity(1 + id.count)
        bytes.append(UInt8(ascii: kind))
        bytes.append(contentsOf: id)
        key = ByteKey(bytes)
    }

    /// A key as the store or a proof has it.
    package init(bytes: [UInt8]) { key = ByteKey(bytes) }

    /// A key in a contract's own namespace: `z`, the length of its name, the name, then `id`.
    package init(contract: Contracts.Name, _ id: [UInt8]) {
        let name = Array(contract.rawValue.utf8)
        self.init("z", [UInt8(clamping: name.count)] + name + id)
    }

    /// Whether many transactions read this entry; records, reservations, proposals, shares and
    /// erasure entries are each read by only a few.
    package var isShared: Bool {
        switch bytes.first {
        case UInt8(ascii: "r"), UInt8(ascii: "c"), UInt8(ascii: "a"), UInt8(ascii: "e"),
            UInt8(ascii: "h"), UInt8(ascii: "b"), UInt8(ascii: "s"), UInt8(ascii: "o"),
            UInt8(ascii: "d"), UInt8(ascii: "t"), UInt8(ascii: "i"), UInt8(ascii: "x"),
            UInt8(ascii: "w"), UInt8(ascii: "f"), UInt8(ascii: "j"), UInt8(ascii: "z"), nil:
            false
        default: true
        }
    }

    /// How the keys of members' entries begin.
    package static let memberPrefix = [UInt8(ascii: "m")]

    /// The member whose entry has this key; `nil` for entries of another kind.
    package static func memberID(inKey key: [UInt8]) -> Identifier? {
        key.starts(with: memberPrefix) ? Identifier(key.dropFirst()) : nil
    }

    package static let parameters = StateKey("g", [])
    /// Which versions of the contracts the ledger runs.
    package static let contracts = StateKey("v", [])
    /// All members, as one entry.
    package static let roll = StateKey("l", [])
    /// Since when, and where, etcd orders.
    package static let etcd = StateKey(contract: .members, Array("etcd".utf8))
    /// The finality quorums that the members have voted for.
    package static let quorum = StateKey(contract: .members, Array("quorum".utf8))
    /// Whose cosignatures have counted since which block.
    package static let finality = StateKey(contract: .members, Array("validators".utf8))
    /// The node that has replaced the founder's as the orderer.
    package static let orderer = StateKey(contract: .members, Array("orderer".utf8))
    /// Only on a private channel: the id of its last accepted transaction. Its headers become
    /// public, and this keeps outsiders from testing guesses against their hashes.
    package static let salt = StateKey(contract: .members, Array("salt".utf8))
    /// Who vouches for attributes of people.
    package static let authorities = StateKey("u", [])
    package static func member(_ id: Identifier) -> StateKey { StateKey("m", id.bytes) }
    package static func node(_ id: Identifier) -> StateKey { StateKey("n", id.bytes) }
    package static func person(_ id: Identifier) -> StateKey { StateKey("p", id.bytes) }
    package static func key(_ id: Digest) -> StateKey { StateKey("k", id.bytes) }
    package static func record(_ id: Identifier) -> StateKey { StateKey("r", id.bytes) }
    /// A record's key from unvalidated id bytes; a malformed id matches no entry.
    static func recordKey(_ id: some Sequence<UInt8>) -> [UInt8] { [UInt8(ascii: "r")] + id }
    /// A reservation, stored per member so that one member cannot block another.
    package static func claim(_ id: Digest, of member: Identifier) -> StateKey {
        StateKey("c", member.bytes + id.bytes)
    }
    /// How the keys of proposals' entries begin.
    package static let proposalPrefix = [UInt8(ascii: "a")]
    /// What became of a proposed intent, by the intent's id.
    package static func proposal(_ intent: Digest) -> StateKey { StateKey("a", intent.bytes) }
    /// How the keys of erasures' entries begin.
    package static let erasurePrefix = [UInt8(ascii: "e")]
    /// An erasure, by the id of the transaction that asked for it.
    package static func erasure(_ id: Digest) -> StateKey { StateKey("e", id.bytes) }
    /// How the keys of legal holds' entries begin.
    package static let holdPrefix = [UInt8(ascii: "h")]
    /// A legal hold, by the id of the transaction that placed it.
    package static func hold(_ id: Digest) -> StateKey { StateKey("h", id.bytes) }
    /// A record's legal holds and pending erasure request.
    package static func recordGuard(_ id: Identifier) -> StateKey { StateKey("b", id.bytes) }
    /// How long a member keeps its records.
    package static func retention(of member: Identifier) -> StateKey {
        StateKey("s", member.bytes)
    }
    /// How the keys of shares' entries begin.
    package static let sharePrefix = [UInt8(ascii: "o")]
    /// What a member shares with another, by the id of the transaction that opened it.
    package static func share(_ id: Digest) -> StateKey { StateKey("o", id.bytes) }
    /// Members that may have copies of a member's records.
    package static func shareHolders(of custodian: Identifier) -> StateKey {
        StateKey("d", custodian.bytes)
    }
    /// How the keys of bases' entries begin.
    package static let basisPrefix = [UInt8(ascii: "t")]
    /// A basis, such as a consent, by the id of the transaction that opened it.
    package static func basis(_ id: Digest) -> StateKey { StateKey("t", id.bytes) }
    /// What a member demands of its own staff.
    package static func accessPolicy(of member: Identifier) -> StateKey {
        StateKey("i", member.bytes)
    }
    /// How the keys of emergencies' entries begin.
    package static let emergencyPrefix = [UInt8(ascii: "x")]
    /// A break-glass event, by the id of its transaction.
    package static func emergency(_ id: Digest) -> StateKey { StateKey("x", id.bytes) }
    /// The root over a node's audit events.
    package static func accessRoot(of node: Identifier) -> StateKey { StateKey("w", node.bytes) }
    /// Which members have proposals.
    package static let proposalQueues = StateKey("q", [])
    /// A member's proposals by deadline.
    package static func proposals(of member: Identifier) -> StateKey {
        StateKey("q", member.bytes)
    }
}
