import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport

/// GET /.well-known/did.json: the node's member, as W3C's `did:web` resolves it.
extension LedgerHandler {
    func memberDocument() throws -> Response {
        try requireNoQuery()
        let address = handlers.authenticator.address
        guard let did = address.did, let base = address.said else {
            throw NodeError(
                .notFound, "the member has no did:web because the node has no host name of its own",
                hint: "start the node with --public-url https://HOST, without a path")
        }
        let keys = try memberKeys()
        let services = [("fhir", "FHIR", "/fhir"), ("cairn", "Cairn", "/.well-known/cairn")]
        let document = JSONObject([
            "@context": ["https://www.w3.org/ns/did/v1", "https://w3id.org/security/multikey/v1"],
            "id": did,
            "verificationMethod": keys.map { key in
                JSONObject([
                    "id": "\(did)#\(key)", "type": "Multikey", "controller": did,
                    "publicKeyMultibase": key,
                ])
            },
            "assertionMethod": keys.map { "\(did)#\($0)" },
            "service": services.map { name, type, path in
                JSONObject(["id": "\(did)#\(name)", "type": type, "serviceEndpoint": base + path])
            },
        ])
        return Response.json(document.bytes, isFHIR: false)
    }

    /// The member's signing keys on the ledger: its checkpoint key and its nodes' stamp keys.
    private func memberKeys() throws -> [String] {
        let directory = node.reader.directory
        let own = node.identity.member
        let checkpoints = try directory.members().filter { $0.id == own }.map {
            DIDKey.multibase(.ed25519, $0.checkpointKey)
        }
        let stamps = try directory.nodes().filter { $0.member == own && !$0.isRetired }
            .flatMap(\.stampKeys).map { DIDKey.multibase($0.scheme, $0.bytes) }
        return (checkpoints + stamps).compactMap(\.self)
    }
}

extension PublicURL {
    /// The member's `did:web`: the host and port of its address. `nil` for an IP address, which
    /// that DID method does not allow.
    package var did: String? {
        guard let url = said.flatMap(HTTPURL.init(base:)), url.isSecure, url.path.isEmpty,
            !url.host.contains(":"),
            !url.host.allSatisfy({ $0.isNumber || $0 == "." })
        else { return nil }
        return "did:web:" + url.authority.replacing(":", with: "%3A")
    }
}
