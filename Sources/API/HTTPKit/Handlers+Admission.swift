import AccessAudit
import AccessPolicy
import FeatureKit
package import HTTPTypes
package import Identity
package import LedgerCore
package import NodeSupport

/// A service that limits the keys with which people reach records.
package protocol SignInRule: Sendable {
    /// Why a key does not suffice for a caller; `nil` if it does.
    func refusal(of caller: Caller, key: Digest) throws -> NodeError?
}

extension Handlers {
    /// Whether to offer somebody the routes that have the trait `actingOfficer`.
    package func actsAsOfficer(_ caller: Caller) -> Bool {
        FailureLog.attempt("finding the officers") { try node.access.actsAsOfficer(caller) } == true
    }

    /// Adds the role of a privacy officer for a route on which the caller stands in for one.
    package func acting(_ outcome: Authenticator.Outcome, on route: Endpoint) throws
        -> Authenticator.Outcome
    {
        let own = outcome.caller
        guard route.traits.contains(.actingOfficer), try node.access.actsAsOfficer(own) else {
            return outcome
        }
        var acting = outcome
        acting.caller = Caller(
            person: own.person, member: own.member, roles: Set(own.roles + [.privacyOfficer]),
            tier: own.tier, key: own.key, evidence: own.evidence)
        acting.caller.scope = own.scope
        return acting
    }

    /// Refuses a route that the caller's roles, token or stated purpose do not allow.
    package func admit(
        _ caller: Caller, to route: Endpoint, _ arguments: [String], _ head: HTTPRequest,
        from address: String
    ) async throws {
        do {
            try permit(route, caller, arguments)
            if route.traits.contains(.onRecords) { _ = try caller.statedPurpose(head) }
        } catch {
            try await keepRefusal(of: route, caller, arguments, address)
            throw error
        }
    }

    /// Refuses records, and grants to applications, to somebody who did not log in as the member
    /// requires. That holds after break-glass access too, which would otherwise open all patients.
    ///
    /// - Parameter key: the one with which they logged in, signed the request or authorised the
    ///   application.
    package func requireSignIn(of caller: Caller, by key: Digest?, for route: Endpoint) throws {
        guard let key, route.traits.contains(.onRecords) || route.operation == "answerApplication"
        else { return }
        for rule in node.services.all((any SignInRule).self) {
            if let refusal = try rule.refusal(of: caller, key: key) { throw refusal }
        }
    }

    private func permit(
        _ route: Endpoint, _ caller: Caller, _ arguments: [String]
    ) throws {
        let decision = try Permissions.decide(
            route.permission, caller, subject: arguments.first, home: node.identity.member,
            ownRecords: {
                let patients = arguments.prefix(1)
                let own = try node.access.own(caller)
                return try patients.filter {
                    try node.knownSubject(ofPatient: $0).map(own.keys.contains) ?? false
                }
            })
        switch decision {
        case .permitted:
            guard caller.scope == nil || route.traits.contains(.forApplications) else {
                throw NodeError(
                    .forbidden,
                    "an application token only allows access to health records "
                        + "through FHIR",
                    hint: "the user must do this directly")
            }
            let access = node.access
            if let client = caller.scope?.client,
                let refusal = try access.refusal(ofApplication: client, usedBy: caller.person)
            {
                throw refusal
            }
            guard route.traits.contains(.onRecords),
                let hold = access.hold(on: caller.person)
            else { return }
            // A suspended person may still search for patients and use new break-glass access.
            let isDecided = route.traits.contains(.inEmergencies)
            guard
                route.operation == "findPatients" || (isDecided && access.opens(to: caller.person))
            else { throw hold }
        case .elsewhere:
            throw NodeError(
                .forbidden, "your roles belong to another member and apply only on its nodes",
                hint: "send the request to a node of your own member")
        case .needsOwnKey:
            throw NodeError(
                .forbidden, "a token is not sufficient for this request",
                hint: "sign the request with a wallet key (RFC 9421)")
        case .needsRole(let roles):
            let names = roles.map { $0.rawValue.replacing("-", with: " ") }.sorted()
                .joined(separator: ", ")
            throw NodeError(
                .forbidden, "your roles do not allow this",
                hint: "one of these roles is required: \(names); an administrator can grant it")
        }
    }

    /// Audits a request for records that was refused for the caller's roles or purpose. Refusals by
    /// the per-record access decision are audited by the reader instead.
    ///
    /// - Parameter address: the client's.
    private func keepRefusal(
        of route: Endpoint, _ caller: Caller, _ arguments: [String], _ address: String
    ) async throws {
        guard route.traits.contains(.onRecords) else { return }
        var subject: Identifier?
        if case .rolesOrOwnRecord = route.permission, let patient = arguments.first {
            subject = try node.knownSubject(ofPatient: patient)
        }
        let request = AccessRequest(caller, purpose: .usual(for: caller), workstation: address)
        try await node.access.log.keep(request, [AccessNote(.refusal, of: subject, nil)])
    }
}

extension CairnNode {
    /// The subject of a Patient; `nil` if this node has none with that FHIR id.
    func knownSubject(ofPatient id: String) throws -> Identifier? {
        do { return try subject(ofPatient: id) } catch let error as NodeError
            where error.code == .notFound
        {
            return nil
        }
    }
}
