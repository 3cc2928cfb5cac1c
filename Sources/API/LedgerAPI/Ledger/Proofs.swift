import AccessPolicy
import Contracts
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs

/// A service that anchors the log on a public chain.
package protocol PublicAnchorSource: Sendable {
    /// The leaves of the newest final anchor. Proofs show by default that their log extends it.
    var anchoredSize: UInt64? { get }
}

/// Self-contained proofs of a record's versions.
extension LedgerHandler {
    func proofOfRecord() async throws -> Response {
        guard let record = Identifier(hex: call.argument(0)) else {
            throw NodeError(
                .badRequest, "invalid record id", hint: "expected 32 lowercase hex digits")
        }
        return try await proof(of: record)
    }

    func proofOfResource() async throws -> Response {
        let type = try call.resourceType()
        let id = try call.resourceID()
        return try await proof(of: try reader.lookup.record(type: type, id: id))
    }

    /// What the state holds under a key, or that it holds nothing there.
    func stateProof() async throws -> Response {
        let parameters = try parameters
        try parameters.requireOnly(["height", "since"])
        let height = try number("height", parameters)
        let since = try number("since", parameters)
        let names = StateEntryText(node.engine.state.registry)
        guard let kind = names.kind(named: call.argument(1)) else {
            throw NodeError(
                .badRequest, "unknown kind of state entry",
                hint: names.kinds.map(\.rawValue).joined(separator: ", "))
        }
        // The parameters entry has no id, but a path segment cannot be empty.
        let text = kind == .parameters && call.argument(2) == "network" ? "" : call.argument(2)
        guard let id = Hex.decode(text), let key = kind.key(id) else {
            throw NodeError(
                .badRequest, "invalid id for this kind of entry",
                hint: kind == .parameters
                    ? "use parameters/network" : "expected \(2 * kind.idBytes) lowercase hex digits"
            )
        }
        if !ledger.isMain, height == nil, since == nil,
            let source = services.all((any ChannelProofSource).self).first
        {
            let proof = try await source.proof(ofState: key, on: ledger, main: node.proofs)
            return Response.bytes(proof, mediaType: Response.octets)
        }
        try requireMain(for: "proofs with height or since")
        return Response.bytes(
            try await node.proofs.proof(ofState: key, height: height, since: since ?? anchoredSize),
            mediaType: Response.octets)
    }

    private var anchoredSize: UInt64? {
        services.all((any PublicAnchorSource).self).first?.anchoredSize
    }

    private func number(_ name: String, _ parameters: FHIRParameters) throws -> UInt64? {
        try parameters.value(name).map { text in
            guard let number = UInt64(text), String(number) == text else {
                throw NodeError(.badRequest, "\(name) must be a non-negative integer")
            }
            return number
        }
    }

    private func proof(of record: Identifier) async throws -> Response {
        let parameters = try parameters
        try parameters.requireOnly(["version", "opening", "state", "since"])
        let version = try parameters.value("version").map { text in
            guard let number = UInt32(text), number > 0, String(number) == text else {
                throw NodeError(.badRequest, "version must be a positive integer")
            }
            return number
        }
        let opening = parameters.value("opening") == "true"
        let caller = try caller
        if opening, !caller.roles.contains(where: Permissions.authors.contains) {
            throw NodeError(
                .forbidden, "your roles do not allow reading the record's content",
                hint: "omit the opening parameter")
        }
        try await reader.lookup.requireProvable(record, isOpened: opening, version: version)
        let bytes = try await node.proofs.proof(
            of: record, version: version, opening: opening,
            state: parameters.value("state") == "true",
            since: try number("since", parameters) ?? anchoredSize)
        return Response.bytes(bytes, mediaType: Response.octets)
    }
}
