import CairnKit
import FoundationEssentials

/// What a forwarded request carries in `Cairn-Forwarded`, as JSON in base64: its own target, which
/// a signature covers, and who made it.
struct ForwardedHead: Codable {
    let scheme: String?
    let authority: String?
    let path: String?
    private let address: String
    private let person: Data
    private let member: Data
    private let roles: [String]
    private let tier: UInt8
    private let key: Data?
    private let evidence: Data
    private let client: String?
    private let grants: [TokenScope.Grant]?
    private let patient: String?

    static let field = HTTPField.Name.own("Cairn-Forwarded")

    init(_ head: HTTPRequest, _ caller: Caller, address: String) {
        scheme = head.scheme
        authority = head.authority
        path = head.path
        self.address = address
        person = Data(caller.person.bytes)
        member = Data(caller.member.bytes)
        roles = caller.roles.map(\.rawValue)
        tier = caller.tier.rawValue
        key = caller.key.map { Data($0.bytes) }
        evidence = Data(caller.evidence.bytes)
        client = caller.scope?.client
        grants = caller.scope?.grants
        patient = caller.scope?.patient
    }

    init(_ text: String?) throws {
        guard let json = text.flatMap({ Data(base64Encoded: $0) }),
            let head = try? JSONDecoder().decode(ForwardedHead.self, from: json)
        else { throw MalformedBytes("forwarded request", .badField) }
        self = head
    }

    func text() throws -> String { try JSONEncoder().encode(self).base64EncodedString() }

    func origin() throws -> ForwardedOrigin {
        let what = "forwarded request"
        guard let tier = Tier(rawValue: tier) else { throw MalformedBytes(what, .badField) }
        var caller = Caller(
            person: try Identifier(field: person, of: what),
            member: try Identifier(field: member, of: what),
            roles: Set(roles.compactMap { Role(rawValue: $0) }), tier: tier,
            key: try key.map { try Digest(field: $0, of: what) },
            evidence: try Digest(field: evidence, of: what))
        caller.scope = client.map { TokenScope(client: $0, grants: grants ?? [], patient: patient) }
        return ForwardedOrigin(caller: caller, address: address)
    }
}
