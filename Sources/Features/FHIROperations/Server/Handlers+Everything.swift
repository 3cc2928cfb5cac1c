import FHIRAPI
package import HTTPKit

extension Handlers {
    /// One page of `$everything`, for the Patient in a call's path and the parameters in its query.
    package func everythingPage(_ call: Call) async throws -> [UInt8] {
        try await Everything(OperationInput(call, parameters: nil), call, reader(call)).page()
    }
}
