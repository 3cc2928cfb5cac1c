import AccessPolicy
import HTTPKit
import Hummingbird

/// GET of a resource, and of one version of it.
extension Handlers {
    func read(_ call: Call) async throws -> Response {
        try call.body.requireNone()
        try call.fhirParameters().requireOnly([])
        let stored = try await reader(call).read(
            type: try call.resourceType(), id: try call.resourceID())
        return try ResourceResponse.version(stored, call)
    }

    func vread(_ call: Call) async throws -> Response {
        try call.body.requireNone()
        try call.fhirParameters().requireOnly([])
        let stored = try await reader(call).read(
            type: try call.resourceType(), id: try call.resourceID(), version: call.argument(2))
        return try ResourceResponse.version(stored, call)
    }
}
