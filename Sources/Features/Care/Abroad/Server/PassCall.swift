import Bridges
import BridgesContract
import CairnClient
import ChannelsContract
import FHIROperations
import FeatureKit
import FoundationEssentials
import HTTPKit
import LedgerCore
import LedgerRuntime
import NodeSupport

/// What a provider abroad asks of a patient's home.
struct PassCall: Codable {
    static let name = "abroad.pass"

    enum Request: Codable {
        /// Answered with `TravelPass.untilMs`.
        case check
        /// Answered with `Summary`. `copy` is the record that will hold it.
        case summary(copy: Identifier, fingerprint: Digest?)
        /// Answered with proofs of the first few; one that is too large is empty.
        case proofs([Identifier])
        case note(text: String, author: String?, isRestricted: Bool)
    }

    struct Summary: Codable {
        /// `nil` if the copy is current.
        let changed: SummaryExtract?
    }

    let code: String
    let person: Identifier
    let isNurse: Bool
    let request: Request
}

/// Has a provider erase its copy. Answered with the erasure's certificate.
struct RecallCall: Codable {
    static let name = "abroad.recall"

    let visitor, record: Identifier
}

extension ForeignMember {
    func made(_ call: BridgeCall) -> Bool { call.network == network && call.member == id }

    /// Its network's present keys, as the bridge follows them.
    func trust(_ state: LedgerState) throws -> ProofTrust {
        guard let bridge = try state.overlay.bridge(network) else {
            throw NodeError(.conflict, "there is no bridge to the other network")
        }
        return .keys(bridge.checkpointKeys, quorum: bridge.remote.validators.quorum)
    }
}

/// The node that owns a service, which exists only after its services.
struct Owner: Sendable {
    weak var node: CairnNode?

    func require() throws -> CairnNode {
        guard let node else { throw NodeError(.unavailable, "the node is starting") }
        return node
    }
}
