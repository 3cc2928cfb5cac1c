import Contracts
import LedgerCore

/// Block 0: what ties the log to the genesis file.
enum GenesisSeal {
    /// Recomputes block 0 from the genesis and refuses unless the proof's header is that one and
    /// its hash is the log's first leaf.
    static func check(
        _ proof: WireProof, _ genesis: Genesis, _ channel: WireChannelDescription, _ log: ProvenLog,
        contracts: ContractRegistry
    ) throws(ProofRefusal) {
        let header = [UInt8](proof.genesisSeal.header)
        let founded = try founded(genesis, channel, contracts)
        guard proof.genesisSeal.leaf == 0 else {
            throw ProofRefusal(.genesisSeal, "the genesis block is not the log's first leaf")
        }
        guard header == founded else {
            throw ProofRefusal(.genesisSeal, "block 0 does not match the genesis")
        }
        let path = try ProvenLog.path(proof.genesisSeal.path)
        try log.check(
            BlockHash.of(header: header), at: 0, path: path, what: "block 0",
            otherwise: .otherLog)
    }

    /// The header that the contracts derive; `nil` where they refuse the genesis.
    private static func founded(
        _ genesis: Genesis, _ channel: WireChannelDescription, _ contracts: ContractRegistry
    ) throws(ProofRefusal) -> [UInt8]? {
        guard let ordering = Header.Ordering(rawValue: channel.ordering.rawValue) else {
            return nil
        }
        let execution = Execution(
            contracts: contracts, network: genesis.digest, channel: channel.name,
            ordering: ordering,
            entry: { _ in nil }, page: { _ in nil }, isAccepted: { _ in false }, members: { [] })
        do {
            return try execution.genesis(genesis).block.headerBytes
        } catch let lacked as LackedVersion {
            throw ProofRefusal(.versionUnknown, lacked.message)
        } catch {
            return nil
        }
    }
}

/// The header leaf of the last block before new contract versions took effect.
struct ActivationSeal {
    /// The first height at which they are in force.
    let height: UInt64
    let leaf: UInt64

    init(
        _ proven: WireProvenSeal, network: Digest, channel: String, _ log: ProvenLog
    ) throws(ProofRefusal) {
        let bytes = [UInt8](proven.header)
        guard let header = try? Header(bytes: bytes), header.network == network,
            header.channel == channel, header.logSize == proven.leaf, header.height < .max
        else {
            throw ProofRefusal(.activationInvalid, "a block before an activation is malformed")
        }
        let path = try ProvenLog.path(proven.path)
        try log.check(
            BlockHash.of(header: bytes), at: proven.leaf, path: path,
            what: "the block before an activation", otherwise: .activationInvalid)
        height = header.height + 1
        leaf = proven.leaf
    }

    /// Verifies all activations in a proof, which must be in log order.
    static func all(
        _ proof: WireProof, network: Digest, channel: String, _ log: ProvenLog
    ) throws(ProofRefusal) -> [ActivationSeal] {
        var seals = [ActivationSeal]()
        for proven in proof.activations {
            let seal = try ActivationSeal(proven, network: network, channel: channel, log)
            if let last = seals.last, last.leaf >= seal.leaf {
                throw ProofRefusal(.activationInvalid, "activations are out of order")
            }
            seals.append(seal)
        }
        return seals
    }
}

/// The header leaf of the proven transaction's block, with its time and range of leaves.
struct SubjectSeal {
    let header: Header
    let leaf: UInt64
    /// The leaves of the block's accepted transactions.
    let transactions: Range<UInt64>

    init(
        _ proof: WireProof, network: Digest, channel: String, _ log: ProvenLog
    ) throws(ProofRefusal) {
        let bytes = [UInt8](proof.seal.header)
        guard let header = try? Header(bytes: bytes) else {
            throw ProofRefusal(.sealInvalid, "the block's header is malformed")
        }
        guard header.network == network, header.channel == channel, header.height > 0 else {
            throw ProofRefusal(.sealInvalid, "the block belongs to another network or channel")
        }
        let path = try ProvenLog.path(proof.seal.path)
        try log.check(
            BlockHash.of(header: bytes), at: proof.seal.leaf, path: path,
            what: "the block's header leaf",
            otherwise: .sealInvalid)
        guard header.logSize == proof.seal.leaf,
            header.acceptedCount > 0, UInt64(header.acceptedCount) < header.logSize
        else {
            throw ProofRefusal(.sealInvalid, "the header does not match its position in the log")
        }
        guard header.logRoot == log.rootBefore(proof.seal.leaf, path: path) else {
            throw ProofRefusal(.sealInvalid, "the header's log root does not match this log")
        }
        self.header = header
        leaf = proof.seal.leaf
        transactions = leaf - UInt64(header.acceptedCount)..<leaf
    }
}
