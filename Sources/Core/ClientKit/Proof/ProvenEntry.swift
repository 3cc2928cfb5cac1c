import Contracts
import LedgerCore

/// What a proof says of one entry of the state.
package struct ProvenEntry: Hashable, Sendable {
    /// The entry's key: a letter for the kind, then the id.
    package let key: [UInt8]
    /// The value, where the entry was there.
    package let value: [UInt8]?
    /// The block after which the entry had this value.
    package let height: UInt64
    /// The time of the header with the state root (that block or a later one), in ms since 1970.
    package let sealedMs: UInt64
    /// The value or its absence, as text.
    package let words: String

    /// Verifies the header, its inclusion in the log, and the path to its state root.
    init(
        _ wire: WireProvenState, network: Digest, channel: String, _ log: ProvenLog,
        text: StateEntryText
    ) throws(ProofRefusal) {
        let header = try ProvenEntry.header(wire.seal, network, channel, log)
        guard let root = header.stateRoot else {
            throw ProofRefusal(.stateSealInvalid, "the state proof's header has no state root")
        }
        let height = header.height - header.stateLag
        try self.init(
            wire, root: root, height: height, sealedMs: header.timeMs,
            place: "after block \(height), committed in block \(header.height)", text: text)
    }

    /// Verifies the path to a state root that is already trusted.
    init(
        _ wire: WireProvenState, root: Digest, height: UInt64, sealedMs: UInt64, place: String,
        text: StateEntryText
    ) throws(ProofRefusal) {
        let key = [UInt8](wire.key)
        let mismatch = ProofRefusal(
            .stateMismatch, "the state entry does not match the state root")
        guard let proof = wire.proof, !key.isEmpty else { throw mismatch }
        guard proof.holds(key: key, root: root) else {
            guard proof.showsInnerNode(key: key, root: root) else { throw mismatch }
            throw ProofRefusal(
                .innerNode, "an inner node of the state tree is presented as an entry")
        }
        self.key = key
        value = wire.present ? [UInt8](wire.value) : nil
        self.height = height
        self.sealedMs = sealedMs
        let what = text.name(key)
        let found =
            value.map { text.value($0, key: key, atMs: sealedMs) } ?? "none existed"
        words = "\(what): \(found), \(place)"
    }

    private static func header(
        _ seal: WireProvenSeal, _ network: Digest, _ channel: String, _ log: ProvenLog
    ) throws(ProofRefusal) -> Header {
        let bytes = [UInt8](seal.header)
        guard let header = try? Header(bytes: bytes), header.network == network,
            header.channel == channel
        else {
            throw ProofRefusal(.stateSealInvalid, "the state proof's header is for another channel")
        }
        let path = try ProvenLog.path(seal.path)
        try log.check(
            BlockHash.of(header: bytes), at: seal.leaf, path: path,
            what: "the state proof's header leaf",
            otherwise: .stateSealInvalid)
        guard header.logSize == seal.leaf, header.logRoot == log.rootBefore(seal.leaf, path: path)
        else {
            throw ProofRefusal(
                .stateSealInvalid, "the state proof's header does not match its position in the log"
            )
        }
        return header
    }
}
