import FHIR
import AccessPolicy
import ConsoleKit
import FHIRAPI
import FHIRSearch
package import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import NodeSupport
import RecordStore

/// SMART's EHR launch.
extension SignInHandler {
    /// GET /oauth/launch/{client}/{id}. The handle is made now, so a chart's link works every time.
    func launch() async throws -> Response {
        try requireNoQuery()
        guard let client = try handlers.clients().client(call.argument(0)),
            let address = client.launch
        else {
            throw NodeError(.notFound, "no application with a launch URL has this id")
        }
        let patient = try await reader.read(type: "Patient", id: call.resourceID(1)).row.fhirID
        let handle = handlers.authenticator.launches.open(
            client.id, patient: patient, by: try caller.person, nowMs: clock())
        let issuer = SearchLinks.encoded("\(try handlers.publicBase(call))/fhir")
        return .redirect(
            "\(address)\(address.contains("?") ? "&" : "?")iss=\(issuer)&launch=\(handle)",
            status: .found)
    }

    func patient(of request: ApplicationRequest, usingUp: Bool) throws -> String? {
        guard let handle = request.launch, handle.contains("_") else { return request.launch }
        guard
            let patient = handlers.authenticator.launches.patient(
                of: handle, request.client.id, by: try caller.person, nowMs: clock(),
                usingUp: usingUp)
        else {
            throw request.sentBack(
                OAuthError(.invalidRequest, "launch is unknown, expired or already used"))
        }
        return patient
    }

    /// The patient's open visit. A client that asks for `launch/encounter` gets the latest one
    /// otherwise; any other might file today's work under it.
    func encounter(for asked: AskedOfPerson) async throws -> String? {
        let isNeeded = asked.scopes.words.contains("launch/encounter")
        guard let patient = asked.patient, isNeeded || asked.scopes.words.contains("launch") else {
            return nil
        }
        for status in ["arrived,triaged,in-progress,onleave"] + (isNeeded ? ["finished"] : []) {
            let query = try SearchQuery(
                type: "Encounter", parameters: [("patient", patient), ("status", status)])
            let own = try await reader.list(matching: query).filter { $0.data.share == nil }
            let visits = try await reader.opening(own) { stored in
                let period = try stored.parsed().period("period")
                return (
                    period?.startMs ?? period?.endMs ?? .min, stored.row.lastUpdatedMs,
                    stored.row.fhirID
                )
            }
            if let (_, _, id) = visits.max(by: <) { return id }
        }
        return nil
    }
}

extension Handlers {
    /// The names and links of the applications that a patient's page offers.
    package func launches(_ call: Call, patient: String) throws -> [(name: String, address: String)]
    {
        guard call.session != nil, authenticator.address.base(call.head) != nil else { return [] }
        return try clients().clients.filter { $0.launch != nil }.map {
            ($0.name, "/oauth/launch/\($0.id)/\(patient)")
        }
    }
}
