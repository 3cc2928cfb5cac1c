import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport

/// GET /.well-known/did.json: the node's member, as W3C's `did:web` resolves it.
extension Handlers {
    func memberDocument(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        guard let did = authenticator.address.did, let base = authenticator.address.said else {
            throw NodeError(
                .notFound, "the member has no did:web because the node has no public host name",
                hint: "start the node with --public-url https://HOST")
        }
        var writer = JSONWriter(capacityBytes: 2_048)
        writer.beginObject()
        writer.key("@context")
        writer.strings(["https://www.w3.org/ns/did/v1", "https://w3id.org/security/multikey/v1"])
        writer.member("id", did)
        let keys = try memberKeys()
        writer.key("verificationMethod")
        writer.beginArray()
        for key in keys {
            writer.beginObject()
            writer.member("id", "\(did)#\(key)")
            writer.member("type", "Multikey")
            writer.member("controller", did)
            writer.member("publicKeyMultibase", key)
            writer.endObject()
        }
        writer.endArray()
        writer.key("assertionMethod")
        writer.strings(keys.map { "\(did)#\($0)" })
        writer.key("service")
        writer.beginArray()
        for (name, type, path) in [
            ("fhir", "FHIR", "/fhir"), ("cairn", "Cairn", "/.well-known/cairn"),
        ] {
            writer.beginObject()
            writer.member("id", "\(did)#\(name)")
            writer.member("type", type)
            writer.member("serviceEndpoint", base + path)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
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
    /// The member's `did:web`: the host and port of its address. The method has none for a host
    /// without a name.
    package var did: String? {
        guard let place = said?.dropFirst("https://".count) else { return nil }
        let isNumber = place.prefix { $0 != ":" }.allSatisfy { $0.isNumber || $0 == "." }
        guard !isNumber, !place.hasPrefix("[") else { return nil }
        return "did:web:" + place.replacing(":", with: "%3A")
    }
}

extension JSONWriter {
    fileprivate mutating func strings(_ texts: [String]) {
        beginArray()
        for text in texts { string(text) }
        endArray()
    }
}
