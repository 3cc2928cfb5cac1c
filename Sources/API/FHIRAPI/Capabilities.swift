import FHIR
import FHIRSearch
import FeatureKit
package import HTTPKit
import HTTPTypes
package import Hummingbird
package import NodeSupport
import RecordStore

/// GET metadata, for anyone.
extension FHIRHandler {
    func capabilities() async throws -> Response {
        try call.body.requireNone()
        let source = services.all((any ProfileSource).self).first
        let profiles = try await source?.supportedProfiles()
        var statements = try await source?.instantiatedStatements() ?? []
        if handlers.routes.routes.contains(where: { $0.pattern == "/fhir/$export" }) {
            statements.append("http://hl7.org/fhir/uv/bulkdata/CapabilityStatement/bulk-data")
        }
        return try handlers.capabilityResponse(call) {
            CapabilityStatement.json(
                baseURL: call.fhirBase, softwareVersion: handlers.configuration.version,
                dateMs: Int64(clamping: handlers.startedMs), routes: restRoutes,
                search: node.records.index.parameters.capabilities(
                    of: FHIRDefinitions.shared.resourceTypes.filter { $0 != "Subscription" }),
                formats: ["json", "xml"],
                signIn: handlers.authenticator.address.base(call.head).map { "\($0)/oauth" },
                topics: node.features.all((any TopicProvider.Type).self).flatMap { $0.topics },
                profiles: profiles ?? [:], instantiates: statements)
        }
    }

    private var restRoutes: RESTRoutes {
        RESTRoutes(
            handlers.routes.routes.filter { ($0.pattern + "/").hasPrefix("/fhir/") }.map {
                ($0.method.rawValue, String($0.pattern.dropFirst("/fhir".count)))
            })
    }
}

extension Handlers {
    /// A CapabilityStatement, or the part of it that was asked for. An invalid `_summary` is
    /// ignored.
    package func capabilityResponse(_ call: Call, _ statement: () -> [UInt8]) throws -> Response {
        let parameters = try call.fhirParameters()
        try parameters.requireOnly(ResourceSubset.parameterNames.union(["mode"]))
        let subset = try? ResourceSubset.requested(by: parameters.rest)
        let whole = statement()
        return Response.json(try subset?.apply(to: whole) ?? whole, isFHIR: true)
    }
}

/// A feature with subscription topics, which the CapabilityStatement lists.
package protocol TopicProvider: Feature {
    /// Their canonical URLs.
    static var topics: [String] { get }
}

/// A service with profiles, which the CapabilityStatement lists.
package protocol ProfileSource: Sendable {
    /// Their canonicals, by resource type.
    func supportedProfiles() async throws -> [String: [String]]
    /// The canonicals of the installed packages' CapabilityStatements for servers.
    func instantiatedStatements() async throws -> [String]
}
