import FHIR
import FHIRAPI
package import FeatureKit
package import HTTPKit
import NodeSupport

/// The terminology operations, over stored CodeSystem, ValueSet and ConceptMap resources.
package enum TerminologyFeature: NodeFeature {
    package static func open(_ context: NodeContext) throws {
        context.services.add(CanonicalCache())
        context.services.add(StoredCodeSets())
    }
}

extension TerminologyFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        routes("ValueSet", "expand", name: "expand", "The codes of a value set.") {
            try await $0.expand()
        },
        routes(
            "ValueSet", "validate-code", name: "validateValueSetCode",
            "Whether a code is in a value set."
        ) { try await $0.validateInValueSet() },
        routes("CodeSystem", "lookup", name: "lookup", "What a code system says of a code.") {
            try await $0.lookup()
        },
        routes(
            "CodeSystem", "validate-code", name: "validateCodeSystemCode",
            "Whether a code is in a code system."
        ) { try await $0.validateInCodeSystem() },
        routes("CodeSystem", "subsumes", name: "subsumes", "Whether one code is a kind of another.")
        { try await $0.subsumes() },
        routes("ConceptMap", "translate", name: "translate", "What a code maps to.") {
            try await $0.translate()
        },
    ].flatMap { $0 }

    /// An operation at type and at instance level.
    private static func routes(
        _ type: String, _ code: String, name: String, _ summary: String,
        _ answer: @escaping @Sendable (TerminologyRequest) async throws -> JSONObject
    ) -> [Endpoint] {
        [(type, name), ("\(type)/{id}", name + "Instance")].flatMap { path, name in
            Endpoint.fhirOperation("/fhir/\(path)/$\(code)", name: name, summary: summary) {
                try await answer(try TerminologyRequest($0, $1, $2)).bytes
            }
        }
    }
}
