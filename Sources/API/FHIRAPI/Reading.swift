import AccessPolicy
package import FHIR
package import HTTPKit
import Hummingbird
import NodeSupport
import RecordStore

/// GET of a resource, and of one version of it.
extension FHIRHandler {
    func read() async throws -> Response {
        try call.body.requireNone()
        let subset = try call.fhirParameters().subsetOfRead()
        let type = try call.resourceType()
        if let response = try await computed?.read(context) { return response }
        try await services.awaitAddenda(to: type)
        let stored = try await reader.read(type: type, id: try call.resourceID())
        return try ResourceResponse.version(stored, call, subset: subset)
    }

    func vread() async throws -> Response {
        try call.body.requireNone()
        let subset = try call.fhirParameters().subsetOfRead()
        let stored = try await reader.read(
            type: try call.resourceType(), id: try call.resourceID(), version: call.argument(2))
        return try ResourceResponse.version(stored, call, subset: subset)
    }
}

extension FHIRParameters {
    /// What `_summary` and `_elements` ask for. Refuses any other parameter.
    package func subsetOfRead() throws -> ResourceSubset? {
        if rest.isEmpty { return nil }
        try requireOnly(ResourceSubset.parameterNames)
        do {
            return try ResourceSubset.requested(by: rest)
        } catch {
            throw NodeError(.badRequest, error.diagnostics, issues: [error])
        }
    }
}
