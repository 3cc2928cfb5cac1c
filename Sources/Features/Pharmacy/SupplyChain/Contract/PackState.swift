package import Contracts
package import LedgerCore
import SwiftProtobuf

extension Contracts.Name {
    package static let packs = Contracts.Name(rawValue: "packs")
}

/// The names under which the ledger knows products, lots, packs and containers: SHA-256, cut to 16
/// bytes.
///
/// The contract itself derives the tokens of lots and packs from their product's, and those of
/// containers in a domain of their own. So no member can occupy a token of another's product.
package enum PackToken {
    /// The hash of a text, as commands carry it.
    package static func hash(_ kind: String, _ text: String) -> Identifier {
        hash(kind, Array(text.utf8))
    }

    static func hash(_ kind: String, _ bytes: [UInt8]) -> Identifier {
        var input = Array("cairn/v1/packs/".utf8)
        input.reserveCapacity(96)
        input += kind.utf8
        input.append(0)
        input += bytes
        var words = Words(digest: .sha256(input))
        return Identifier(using: &words)
    }

    /// Of a GTIN of 14 digits.
    package static func product(_ gtin: String) -> Identifier { hash("product", gtin) }
    /// Of a GLN of 13 digits.
    package static func location(_ gln: String) -> Identifier { hash("location", gln) }
    /// The hash of a lot number, as commands carry it.
    package static func lotHash(_ gtin: String, _ lot: String) -> Identifier {
        hash("lot-number", gtin + lot)
    }
    /// The hash of a serial number, as commands carry it.
    package static func serialHash(_ gtin: String, _ serial: String) -> Identifier {
        hash("serial", gtin + serial)
    }
    /// The hash of a container's URI, as commands carry it.
    package static func containerHash(_ uri: String) -> Identifier { hash("container-name", uri) }

    /// Of a lot.
    package static func lot(_ gtin: String, _ lot: String) -> Identifier {
        self.lot(product(gtin), lotHash(gtin, lot))
    }
    /// Of a pack.
    package static func pack(_ gtin: String, _ serial: String) -> Identifier {
        pack(product(gtin), serialHash(gtin, serial))
    }
    /// Of a container.
    package static func container(_ nameHash: Identifier) -> Identifier {
        hash("container", nameHash.bytes)
    }
    /// Of a member's step, and of the shipment that it starts.
    package static func step(_ id: Identifier, of member: Identifier) -> Identifier {
        hash("step", member.bytes + id.bytes)
    }

    static func lot(_ product: Identifier, _ lotHash: Identifier) -> Identifier {
        hash("lot", product.bytes + lotHash.bytes)
    }
    static func pack(_ product: Identifier, _ serialHash: Identifier) -> Identifier {
        hash("pack", product.bytes + serialHash.bytes)
    }

    /// Yields a digest's words in order, so that an identifier can be made from its prefix without
    /// a throwing call.
    private struct Words: RandomNumberGenerator {
        let digest: Digest
        var offset = 0

        mutating func next() -> UInt64 {
            defer { offset += 8 }
            return digest.withUnsafeBytes {
                UInt64(bigEndian: $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            }
        }
    }
}

extension [Identifier] {
    /// The identifiers that follow each other in a field; an incomplete last one is left out.
    package init(packed field: some Sequence<UInt8>) {
        let bytes = [UInt8](field)
        self = stride(from: 0, to: bytes.count, by: Identifier.size).compactMap {
            Identifier(bytes[$0..<Swift.min($0 + Identifier.size, bytes.count)])
        }
    }

    /// One after the other.
    package var packed: [UInt8] { flatMap(\.bytes) }
}

extension StateKey {
    private static func packs(_ kind: Unicode.Scalar, _ id: [UInt8]) -> StateKey {
        StateKey(contract: .packs, [UInt8(ascii: kind)] + id)
    }

    /// A product's `WirePackOwner`.
    package static func product(_ token: Identifier) -> StateKey { packs("g", token.bytes) }
    /// A location's `WirePackOwner`.
    package static func location(_ token: Identifier) -> StateKey { packs("n", token.bytes) }
    /// A `WireLotState`.
    package static func lot(_ token: Identifier) -> StateKey { packs("l", token.bytes) }
    /// The `WirePackState` of a pack or a container.
    package static func pack(_ token: Identifier) -> StateKey { packs("p", token.bytes) }
    /// A `WirePackFact`, by its hash.
    static func packFact(_ id: Identifier) -> StateKey { packs("f", id.bytes) }
    /// That a step was applied, by `PackToken.step`.
    package static func packStep(_ token: Identifier) -> StateKey { packs("o", token.bytes) }

    /// How the keys of packs and containers begin.
    package static let packPrefix = packs("p", []).bytes
    /// How the keys of products begin.
    package static let productPrefix = packs("g", []).bytes
    /// The `WirePackLink` between main and a channel, on either of them.
    package static func packLink(_ channel: String) -> StateKey { packs("c", Array(channel.utf8)) }
    /// A `WirePackTransfer` that this ledger has sent over a link, counted from 0.
    package static func packTransfer(_ channel: String, _ number: UInt64) -> StateKey {
        packs("t", withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) } + channel.utf8)
    }
    /// How the keys of products, locations and lots begin, of which main has the original.
    package static let registrationPrefixes = [packs("g", []), packs("n", []), packs("l", [])]
        .map(\.bytes)

    /// The pack or container whose key this is.
    package var packToken: Identifier? {
        bytes.starts(with: Self.packPrefix)
            ? Identifier(bytes.dropFirst(Self.packPrefix.count)) : nil
    }

    /// How the keys of open shipments begin.
    package static let shipmentPrefix = packs("s", []).bytes
    /// A `WireShipmentState`.
    package static func shipment(_ id: Identifier) -> StateKey { packs("s", id.bytes) }

    /// How the keys of recalls begin.
    package static let recallPrefix = packs("r", []).bytes
    /// A `WireLotRecall`, by `Packs.recallID`.
    package static func recall(_ id: Digest) -> StateKey { packs("r", id.bytes) }

    /// How the keys of a member's unfit packs begin; a pack's token follows.
    package static func faultPrefix(of member: Identifier) -> [UInt8] {
        packs("u", member.bytes).bytes
    }
    /// A `WirePackFact`: the pack's lot (`subject`), since when it is unfit (`atMs`), when that
    /// became known (`recordedMs`), and when it was dispensed, or 0 (`snapshot.statusMs`).
    static func packFault(_ token: Identifier, holder: [UInt8]) -> StateKey {
        packs("u", holder + token.bytes)
    }

    /// How the keys of a member's holdings begin; a lot's token follows.
    package static func holdingPrefix(of member: Identifier) -> [UInt8] {
        packs("h", member.bytes).bytes
    }
    /// A `WireLotHolding`. It stays when the member has passed everything on.
    package static func holding(_ lot: Identifier, of member: Identifier) -> StateKey {
        packs("h", member.bytes + lot.bytes)
    }
}

extension StateOverlay {
    /// A pack or a container.
    package func pack(_ token: Identifier) throws -> WirePackState? {
        try value(.pack(token), as: WirePackState.self)
    }

    /// A lot, by a field that holds its token.
    package func lot(_ field: some Sequence<UInt8>) throws -> WireLotState? {
        try Identifier(field).flatMap { try value(.lot($0), as: WireLotState.self) }
    }

    /// This ledger's end of the link between main and a channel.
    package func packLink(_ channel: String) throws -> WirePackLink {
        try value(.packLink(channel), as: WirePackLink.self) ?? WirePackLink()
    }

    /// A registered product.
    package func product(_ token: Identifier) throws -> WirePackOwner? {
        try value(.product(token), as: WirePackOwner.self)
    }

    /// A shipment of which something is in transit.
    package func shipment(_ id: Identifier) throws -> WireShipmentState? {
        try value(.shipment(id), as: WireShipmentState.self)
    }

    /// A member's packs of a lot; `nil` if it never had or awaited one.
    package func holding(_ lot: Identifier, of member: Identifier) throws -> WireLotHolding? {
        try value(.holding(lot, of: member), as: WireLotHolding.self)
    }

    /// These units and all that is packed in them, each once.
    ///
    /// - Throws: `PackRefusal` for an unknown unit, and for more than `Packs.unitsMax`.
    package func contents(of tokens: [Identifier]) throws -> [(Identifier, WirePackState)] {
        var seen = Set<Identifier>()
        var found = try tokens.filter { seen.insert($0).inserted }.map { ($0, try known($0)) }
        var next = 0
        var reads = found.count
        while next < found.count {
            let (token, unit) = found[next]
            next += 1
            if unit.children.isEmpty { continue }
            reads += unit.childCount
            guard reads <= Packs.unitsMax else { throw PackRefusal(.packsTooMany, token) }
            for child in try children(of: token, unit) where seen.insert(child.0).inserted {
                found.append(child)
            }
        }
        return found
    }

    func children(of token: Identifier, _ unit: WirePackState) throws
        -> [(Identifier, WirePackState)]
    {
        try [Identifier](packed: unit.children).map { ($0, try known($0)) }
            .filter { Identifier($0.1.parent) == token }
    }

    func known(_ token: Identifier) throws -> WirePackState {
        guard let unit = try pack(token) else { throw PackRefusal(.packUnknown, token) }
        return unit
    }
}

extension WirePackState {
    /// The members that held it, oldest first, then its holder and whoever awaits it.
    package var members: [Identifier] {
        [Identifier](packed: [formerHolders, holder, recipient].joined())
    }

    /// Whether a member's report breaks its cold chain. Loggers are read late, so a former holder
    /// may report what happened before the present one received it.
    package func takesExcursion(from member: Identifier, atMs: UInt64) -> Bool {
        !coldChainBroken
            && (Identifier(holder) == member && (away.isEmpty || atMs <= statusMs)
                || Identifier(recipient) == member
                || atMs <= receivedMs && members.contains(member))
    }

    /// Whether it is stolen, damaged or in quarantine.
    package var isHeld: Bool { hold != WirePackHold.none }

    /// Whether it is on hold, or its cold chain is broken.
    package var isUnfit: Bool { isHeld || coldChainBroken }

    /// Whether a member may take it out of a frozen channel. What was dispensed or destroyed stays.
    package func canExit(with member: Identifier) -> Bool {
        away.isEmpty && status == .active && !withdrawn && Identifier(holder) == member
    }

    /// Entries in its list of contents, also of those that have left it.
    var childCount: Int { [UInt8](children).count / Identifier.size }
}
