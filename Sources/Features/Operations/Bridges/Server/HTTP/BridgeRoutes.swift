import BridgesContract
import CairnKit
import ChannelsContract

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
        "keyChanges": "BridgeKeyChanges in base64. A removed member sends them without a proof.",
    ]
    static let malformed = NodeError(
        .badRequest, "proof must be a BridgeProof, and keyChanges BridgeKeyChanges, in base64")

    let proof: String?
    var acceptedSize: UInt64
    var keyChanges: String?

    func decodedProof() throws -> WireBridgeProof? {
        guard let proof else { return nil }
        guard let wire = Base64.decode(proof).flatMap({ WireBridgeProof(command: $0) }) else {
            throw Self.malformed
        }
        return wire
    }
}

struct SignedEnvelope: Codable, APIDescribed {
    static let fieldDescriptions = ["envelope": "A BridgeEnvelope in base64."]

    let envelope: String
}

struct BridgeList: Codable, APIDescribed {
    static let fieldDescriptions = ["fingerprint": "Of this network's keys and quorum."]

    let fingerprint: Digest
    let bridges: [BridgeSummary]

    init(_ relay: BridgeRelay) throws {
        let state = relay.ledger.state
        fingerprint = try state.validators().fingerprint
        bridges = try state.bridges().map { BridgeSummary($0, relay.problem(with: $0.id)) }
    }
}

struct BridgeSummary: Codable, APIDescribed {
    enum Status: String, Codable, CaseIterable {
        case waiting, open, outdated, closed, frozen, removed

        init(_ bridge: WireBridgeState) {
            if !bridge.isActive {
                self = bridge.isRemoved ? .removed : .frozen
            } else if !bridge.doubted.isEmpty {
                self = .outdated
            } else {
                self = bridge.isOpen ? .open : bridge.isConfirmed ? .closed : .waiting
            }
        }
    }

    static let fieldDescriptions = [
        "fingerprint": "Of the other network's keys and quorum, as this one trusts them.",
        "height": "The other network's newest block that was proved here.",
        "pending": "Messages of this network that have not ended.",
        "problem": "Why this node's last exchange with the other network failed.",
    ]

    let name: String
    let network: Digest
    let status: Status
    let urls: [String]
    let members: [String]
    let fingerprint: Digest
    let height: UInt64
    let pending: Int
    let problem: String?

    init(_ bridge: WireBridgeState, _ problem: String?) {
        name = bridge.name
        network = bridge.id
        urls = bridge.urls
        members = bridge.members.map(\.name)
        fingerprint = bridge.remote.validators.fingerprint
        height = bridge.height
        pending = bridge.pending.count
        status = Status(bridge)
        self.problem = problem
    }
}
