import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
package import NodeSupport

/// GET metadata, for anyone.
extension Handlers {
    func capabilities(_ call: Call) throws -> Response {
        try call.body.requireNone()
        let parameters = try call.fhirParameters()
        // Clients ask for a part of it to learn the version of FHIR. All of it tells them, too.
        try parameters.requireOnly(["mode", "_summary", "_elements"])
        return Response.json(
            CapabilityStatement.json(
                baseURL: call.fhirBase, softwareVersion: configuration.version,
                dateMs: Int64(clamping: startedMs), routes: restRoutes, formats: ["json", "xml"],
                signIn: authenticator.address.base(call.head).map { "\($0)/oauth" },
                topics: node.features.all((any TopicProvider.Type).self).flatMap { $0.topics }),
            isFHIR: true)
    }

    private var restRoutes: RESTRoutes {
        RESTRoutes(
            routes.routes.filter { ($0.pattern + "/").hasPrefix("/fhir/") }.map {
                ($0.method.rawValue, String($0.pattern.dropFirst("/fhir".count)))
            })
    }
}

/// A feature with subscription topics, which the CapabilityStatement lists.
package protocol TopicProvider: Feature {
    /// Their canonical URLs.
    static var topics: [String] { get }
}
