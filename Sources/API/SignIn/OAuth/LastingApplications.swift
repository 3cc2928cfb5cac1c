import FHIR
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
package import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// Offline grants, which let applications act while the person is logged out.
extension SignInHandler {
    /// GET /api/v1/people/{id}/applications
    func lastingApplications() throws -> Response {
        try requireNoQuery()
        let all = try handlers.lastingApplications(of: try personOfApplications())
        let applications = all.map { name, lasting in
            ApplicationList.Grant(
                id: "\(lasting.name)", client: lasting.grant.scope.client, name: name,
                scope: lasting.grant.words.joined(separator: " "), sinceMs: lasting.sinceMs,
                usedMs: lasting.usedMs, endsMs: lasting.endsMs)
        }
        return try .json(encoding: ApplicationList(applications: applications))
    }

    /// DELETE /api/v1/people/{id}/applications/{grant}: revokes the grant immediately.
    func endApplication() throws -> Response {
        try requireNoQuery()
        try call.body.requireNone()
        let person = try personOfApplications()
        let applications = handlers.authenticator.applications
        guard let name = Identifier(hex: call.argument(1)),
            applications.lasting(of: person).contains(where: { $0.name == name })
        else {
            throw NodeError(
                .notFound, "this person has no offline access grant with this id")
        }
        do throws(OAuthError) {
            try applications.end(name)
        } catch { throw NodeError(.busy, error.message) }
        return Response.empty(.noContent)
    }

    private func personOfApplications() throws -> Identifier {
        guard let id = Identifier(hex: call.argument(0)) else {
            throw NodeError(
                .badRequest, "invalid person id", hint: "use 32 lowercase hex digits")
        }
        guard try node.people.person(id) != nil else {
            throw NodeError(.notFound, "no person with this id is on the ledger")
        }
        return id
    }
}

extension Handlers {
    /// An offline grant with its application's display name.
    package typealias LastingApplication = (name: String, lasting: LastingGrant)

    /// A person's active offline grants, without those of clients that were removed since.
    package func lastingApplications(of person: Identifier) throws -> [LastingApplication] {
        let clients = try clients()
        let nowMs = clock()
        return try authenticator.applications.lasting(of: person).compactMap {
            lasting -> LastingApplication? in
            let grant = lasting.grant
            guard let client = clients.client(grant.scope.client),
                client.registration == grant.registration, lasting.endsMs > nowMs,
                try !authenticator.isOver(grant)
            else { return nil }
            return (name: client.name, lasting: lasting)
        }
    }

    /// The interval between sweeps of all grants, unless somebody's roles or keys change.
    private static let tendingSeconds = 600

    /// Removes ended grants until cancelled, so that one that ended with a person's last role does
    /// not revive with their next. Failures are retried in the next sweep.
    package func tendApplications() async {
        let applications = authenticator.applications
        while !Task.isCancelled {
            let changes = node.people.changes
            for one in applications.lasting() {
                do {
                    if try one.endsMs <= clock() || authenticator.isOver(one.grant) {
                        try applications.end(one.name)
                    }
                } catch {
                    FailureLog.note("checking or removing an application's grant", error)
                }
                await Task.yield()
            }
            for _ in 0..<Self.tendingSeconds {
                try? await Task.sleep(for: .seconds(1))
                if Task.isCancelled || node.people.changes != changes { break }
            }
        }
    }
}

/// A person's offline access grants.
struct ApplicationList: Codable {
    struct Grant: Codable {
        let id, client, name, scope: String
        let sinceMs, usedMs, endsMs: UInt64
    }

    let applications: [Grant]
}
