package import CairnKit

/// Imported code systems, type-ahead fields, and FHIR's terminology operations.
package enum TerminologyFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any BackupParticipant.Type).self, (any CommandProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self,
    ]

    package static func open(_ context: NodeContext) throws {
        context.services.add(CanonicalCache())
        context.services.add(StoredCodeSets(), as: (any CodeSetSource).self)
        context.services.add(
            TermStore(context.configuration.directory, context.services),
            as: (any DiagnosisNamer).self, (any HealthSource).self)
    }
}

extension TerminologyFeature: BackupParticipant, PageContributor {
    package static let backupFolders = [BackupFolder(TermStore.folderName)]

    package static let assets = [
        "typeahead.js": Asset.File(PackageResources.typeahead_js, Asset.script),
        "typeahead.css": Asset.File(PackageResources.typeahead_css, "text/css; charset=utf-8"),
    ]
}

extension TerminologyFeature: EndpointProvider {
    private typealias Operation = (
        type: String, code: String, name: String, summary: String,
        answer: @Sendable (TerminologyRequest) async throws -> JSONObject
    )

    private static let operations: [Operation] = [
        ("ValueSet", "expand", "expand", "The codes of a value set.", { try await $0.expand() }),
        (
            "ValueSet", "validate-code", "validateValueSetCode",
            "Whether a code is in a value set.", { try await $0.validateInValueSet() }
        ),
        (
            "CodeSystem", "lookup", "lookup", "What a code system says of a code.",
            { try await $0.lookup() }
        ),
        (
            "CodeSystem", "validate-code", "validateCodeSystemCode",
            "Whether a code is in a code system.", { try await $0.validateInCodeSystem() }
        ),
        (
            "CodeSystem", "subsumes", "subsumes", "Whether one code is a kind of another.",
            { try await $0.subsumes() }
        ),
        (
            "ConceptMap", "translate", "translate", "What a code maps to.",
            { try await $0.translate() }
        ),
    ]

    package static let endpoints = fhirEndpoints + TermHandler.endpoints

    /// Each operation at type and at instance level.
    private static let fhirEndpoints: [Endpoint] = operations.flatMap {
        type, code, name, summary, answer in
        [(type, name), ("\(type)/{id}", name + "Instance")].flatMap { path, name in
            Endpoint.fhirOperation("/fhir/\(path)/$\(code)", name: name, summary: summary) {
                try await answer(try TerminologyRequest(RouteContext($0, $1), $2)).bytes
            }
        }
    }
}
