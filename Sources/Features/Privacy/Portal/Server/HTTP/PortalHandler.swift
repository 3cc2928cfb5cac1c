import CairnKit
import FoundationEssentials

/// The person at another member who signs a command, and the keys that the ledger has of them.
struct Signer: Codable {
    let member: Identifier
    let person: Identifier
    /// As `Stamping` writes them.
    let keys, passkeys: String

    init(_ id: Identifier, _ node: CairnNode) throws {
        guard let known = try node.people.person(id) else {
            throw NodeError(
                .unavailable, "this node does not know your person at the other member yet",
                hint: "try again in a moment")
        }
        member = known.member
        person = id
        keys = known.keys.filter { !$0.revoked }.map { "\($0.id)" }.joined(separator: " ")
        passkeys = try Stamping(known, node).passkeys.map { "\($0.id):\(Hex.encode($0.bytes))" }
            .joined(separator: " ")
    }
}

/// What is to be signed for another member.
struct SigningTask: Codable {
    /// Its request is a protobuf `Stamp`.
    static let connecting = Route<NoBody, SigningTask>(.post, "/api/v1/portal/{id}/connections")

    /// `WireOpenBasis`, in hex.
    let commands: [String]
    let signer: Signer
}

struct AccountList: Codable {
    struct Patient: Codable {
        let id: String
        let isWard: Bool
        let connections: [Member]
    }

    struct Member: Codable {
        let id: String
        let member: Identifier
        let name: String
    }

    static let route = Route<NoBody, AccountList>(.get, "/api/v1/portal")

    let patients: [Patient]
}

/// The home member's API: it passes a patient's requests on to the custodian.
struct PortalHandler: RouteHandler {
    let context: RouteContext

    /// A signed consent command has some hundred bytes, with a passkey a few thousand.
    private static let signedBytesMax = 64 * 1_024

    var accounts: Accounts { Accounts(node: node) }

    func listAccounts() throws -> AccountList {
        let patients = try accounts.all(of: caller).map { account in
            AccountList.Patient(
                id: account.row.fhirID, isWard: account.isWard,
                connections: try accounts.connections(of: account).map {
                    AccountList.Member(id: "\($0.id)", member: $0.member, name: $0.memberName)
                })
        }
        return AccountList(patients: patients)
    }

    func prepareConnection() async throws -> Response {
        let account = try Account(context)
        let member = try otherMember()
        let ward = account.isWard ? try await accounts.ward(account.row) : nil
        if let ward { _ = try await accounts.account(of: caller, ward: ward) }
        let question = PortalCall.Connecting(
            person: account.person,
            token: "\(account.token)",
            proof: try await call.body.collect(limitBytes: Self.signedBytesMax) { Data($0) },
            ward: ward)
        // The other member compares the ward's names and birth details, and does not store them.
        if ward != nil {
            try await node.access.logHandOver(
                of: account.row.record, about: account.subject, to: member, for: .patrqt)
        }
        return try await prepared(.connect, question, at: member)
    }

    func prepareRemoteConsent() async throws -> Response {
        let account = try Account(context)
        let id = try onlyParameter("connection")
        guard
            let connection = try accounts.connections(of: account).first(where: { "\($0.id)" == id }
            )
        else {
            throw NodeError(.notFound, "this patient has no such connection", hint: "connect again")
        }
        let consent = try await call.body.collect(limitBytes: GatewayLimits.consentBodyBytesMax) {
            Data($0)
        }
        return try await prepared(
            .prepare, PortalCall.Drafting(connection: id, consent: consent), at: connection.member)
    }

    func relayConsent() async throws -> Response {
        let member = try otherMember()
        let item = try await call.body.collect(limitBytes: Self.signedBytesMax) { Data($0) }
        let _: String = try await node.memberCalls.ask(member, PortalCall.submit.rawValue, item)
        return Response.empty(.noContent)
    }

    private func prepared(_ name: PortalCall, _ question: some Encodable, at member: Identifier)
        async throws -> Response
    {
        let prepared: PortalCall.Prepared = try await node.memberCalls.ask(
            member, name.rawValue, question)
        let task = SigningTask(
            commands: prepared.commands, signer: try Signer(prepared.person, node))
        return try .json(encoding: task, status: .created)
    }

    /// The member that the query names.
    func otherMember() throws -> Identifier {
        try otherMember(Identifier(hex: try onlyParameter("member")))
    }

    func otherMember(_ member: Identifier?) throws -> Identifier {
        guard let member, member != node.identity.member,
            try records.state.member(member)?.isStruck == false
        else { throw NodeError(.notFound, "the network has no other member with this id") }
        return member
    }

    private func onlyParameter(_ name: String) throws -> String {
        let parameters = try parameters
        try parameters.requireOnly([name])
        guard let value = parameters.value(name) else {
            throw NodeError(.badRequest, "the \(name) parameter is missing", hint: "add \(name)=ID")
        }
        return value
    }
}
