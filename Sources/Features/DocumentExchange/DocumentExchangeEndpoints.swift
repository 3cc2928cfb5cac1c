import DocumentExchangeParser
import FHIRAPI
package import HTTPKit
import HTTPTypes

extension DocumentExchangeFeature: EndpointProvider {
    private static let authors = Permissions.Rule.roles(Permissions.authors)
    private static let readers = Permissions.Rule.roles(Permissions.readers)
    private static let onRecords: Endpoint.Traits = [.forApplications, .onRecords, .inEmergencies]

    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/fhir/mhd/metadata", name: "mhdCapabilities", permission: .open,
            traits: .anyOrigin, documentation: .mhd("The CapabilityStatement of the MHD base.")
        ) { try $0.mhdCapabilities($1) },
        Endpoint(
            .post, "/fhir/mhd", name: "provideDocumentBundle", permission: authors,
            traits: onRecords, documentation: .provideDocumentBundle
        ) { try await $0.provideDocumentBundle($1) },
        Endpoint(
            .get, "/fhir/mhd/{type}", name: "mhdSearch", permission: readers, traits: onRecords,
            documentation: .mhd("Finds Lists (ITI-66) or DocumentReferences (ITI-67).")
        ) { try await $0.mhdSearch($1, query: $1.query ?? "") },
        Endpoint(
            .post, "/fhir/mhd/{type}/_search", name: "mhdSearchForm", permission: readers,
            traits: onRecords, documentation: .searchForm
        ) { handlers, call in
            try await handlers.searchForm(call) { try await handlers.mhdSearch(call, query: $0) }
        },
        Endpoint(
            .get, "/fhir/mhd/{type}/{id}", name: "mhdRead", permission: readers, traits: onRecords,
            documentation: .mhd("Reads a resource, with absolute URLs in its attachments.")
        ) { try await $0.mhdRead($1) },
        Endpoint(
            .get, "/xds", name: "xdsConfiguration", permission: readers, traits: .forApplications,
            documentation: .one(
                "What an XDS.b system needs to know of this node.", APIOperation.json,
                APISchema.object(
                    ["repository_unique_id", "repository", "registry"].map {
                        ($0, APISchema.string)
                    }))
        ) { try $0.xdsConfiguration($1) },
        Endpoint(
            .post, "/xds/repository", name: "xdsRepository", permission: readers, traits: onRecords,
            documentation: .soap("XDS.b Provide and Register (ITI-41) and Retrieve (ITI-43).")
        ) { try await $0.xds($1, [.provide, .retrieve]) },
        Endpoint(
            .post, "/xds/registry", name: "xdsRegistry", permission: readers, traits: onRecords,
            documentation: .soap("XDS.b Registry Stored Query (ITI-18).")
        ) { try await $0.xds($1, [.query]) },
    ]
}

extension APIOperation {
    private static let resource = [
        ("application/fhir+json", APISchema.named("Resource")),
        ("application/fhir+xml", APISchema.string),
    ]

    fileprivate static func mhd(_ summary: String) -> APIOperation {
        APIOperation(
            summary: summary, answers: [(200, resource)], problems: [404, 406, 410, 413],
            form: .outcome)
    }

    fileprivate static let provideDocumentBundle = APIOperation(
        summary: "MHD Provide Document Bundle (ITI-65).", body: resource,
        answers: [(200, resource)], problems: [404, 406, 409, 410, 412, 413, 415, 422],
        form: .outcome)

    fileprivate static func soap(_ summary: String) -> APIOperation {
        let forms = [
            (SOAPMessage.mediaType, APISchema.string), ("multipart/related", APISchema.binary),
        ]
        let faults = [forms[0], (json, APISchema.named("Error"))]
        return APIOperation(
            summary: summary, body: forms,
            answers: [(200, forms), (400, faults), (500, faults)],
            problems: [413, 415])
    }
}
