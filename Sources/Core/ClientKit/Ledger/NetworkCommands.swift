package import Contracts
import FHIR
package import LedgerCore

/// An organisation's pending request to join the network.
package struct JoinRequest: Sendable {
    package let member: Identifier
    package let name: String
    /// SHA-256 of its authority's certificate, in hexadecimal.
    package let authorityFingerprint: String
    /// Digest of its invitation's secret, in hexadecimal.
    package let invitation: String
    /// The command of the members contract that admits it.
    package let command: [UInt8]
    /// What its invitation said it is.
    package let kind: MemberKind?

    /// The first version of the members contract that takes the command from a majority.
    package var version: UInt32 { kind == nil ? 2 : MemberKind.membersVersion }
}

extension Act {
    /// Gives a member another kind. Requires `members` version 7.
    package static func setKind(_ kind: MemberKind, of member: Identifier) -> [UInt8] {
        var command = WireMembersCommand()
        command.setKind.member = member.bytes.field
        command.setKind.kind = kind.rawValue
        return Wire.encode(command)
    }
}

extension CairnHTTPClient {
    /// Asks the node for an invitation.
    package func invite(_ kind: MemberKind? = nil) async throws
        -> (url: String, invitation: Invitation, expiresMs: Int)
    {
        let query = kind.map { "?kind=\($0.rawValue)" } ?? ""
        let answer = try await send(ClientRequest(.post, "/api/v1/network/invitations" + query))
        guard let root = answer.json,
            let url = root["url"]?.string,
            let invitation = root["invitation"]?.string.flatMap({ Invitation(text: $0) })
        else { throw ClientError.unexpected(what: "the invitation is missing") }
        return (url, invitation, root["expiresMs"]?.numberText.flatMap { Int($0) } ?? 0)
    }

    /// The members that wait to be admitted.
    package func joinRequests() async throws -> [JoinRequest] {
        let answer = try await send(ClientRequest(.get, "/api/v1/network/requests"))
        guard let root = answer.json,
            let requests = root["requests"]
        else { throw ClientError.unexpected(what: "the list of join requests is missing") }
        return try requests.elements.map { entry in
            guard let member = entry["member"]?.string.flatMap({ Identifier(hex: $0) }),
                let admit = entry["admit"]?.string.flatMap({ Base64.decode($0) }),
                let decoded = WireAdmitMember(command: admit),
                [UInt8](decoded.member.id) == member.bytes
            else { throw ClientError.unexpected(what: "a join request is malformed") }
            // Show fields of the command to be signed, not the node's description of it.
            var command = WireMembersCommand()
            command.admit = decoded
            return JoinRequest(
                member: member, name: decoded.member.name,
                authorityFingerprint: Digest.sha256([UInt8](decoded.member.authority)).description,
                invitation: entry["invitation"]?.string ?? "", command: Wire.encode(command),
                kind: MemberKind(rawValue: decoded.member.kind))
        }
    }
}
