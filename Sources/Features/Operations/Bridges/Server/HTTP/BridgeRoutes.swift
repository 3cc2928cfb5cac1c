import BridgesContract
import ChannelsContract
import Contracts
import HTTPKit
import LedgerCore
import NodeSupport

enum BridgeRoutes {
    static let list = Route<NoBody, BridgeList>(.get, "/api/v1/bridges")
    static let relay = Route<ProofExchange, ProofExchange>(.post, "/api/v1/bridges/relay")
    static let call = Route<SignedEnvelope, SignedEnvelope>(.post, "/api/v1/bridges/call")

    /// The largest call in base64.
    static let bodyBytesMax = 3 << 20
}

struct ProofExchange: Codable, APIDescribed {
    static let fieldDescriptions = [
        "proof": "A BridgeProof in base64. A response has none if the request's was stale.",
        "acceptedSize": "The size of the reader's log that the writer's ledger has accepted.",
    ]

    let proof: String?
    let acceptedSize: UInt64
}

struct SignedEnvelope: Codable, APIDescribed {
    static let fieldDescriptions = ["envelope": "A BridgeEnvelope in base64."]

    let envelope: String
}

struct BridgeList: Codable, APIDescribed {
    static let fieldDescriptions = ["fingerprint": "Of this network's keys and quorum."]

    let fingerprint: Digest
    let bridges: [BridgeSummary]

    init(_ state: StateOverlay) throws {
        fingerprint = try state.validators().fingerprint
        bridges = try state.bridges().map { BridgeSummary($0) }
    }
}

struct BridgeSummary: Codable, APIDescribed {
    enum Status: String, Codable, CaseIterable { case waiting, open, closed, frozen, removed }

    static let fieldDescriptions = [
        "fingerprint": "Of the other network's keys and quorum, as this one trusts them.",
        "height": "The other network's newest block that was proved here.",
        "pending": "Messages of this network that have not ended.",
    ]

    let name: String
    let network: Digest
    let status: Status
    let urls: [String]
    let members: [String]
    let fingerprint: Digest
    let height: UInt64
    let pending: Int

    init(_ bridge: WireBridgeState) {
        (name, network, urls, members) = (bridge.name, bridge.id, bridge.urls, bridge.remote.names)
        fingerprint = bridge.remote.validators.fingerprint
        (height, pending) = (bridge.height, bridge.pending.count)
        if bridge.isActive {
            status = bridge.isOpen ? .open : bridge.isConfirmed ? .closed : .waiting
        } else {
            status = bridge.isRemoved ? .removed : .frozen
        }
    }
}
