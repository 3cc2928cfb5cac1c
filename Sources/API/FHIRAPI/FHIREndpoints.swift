import Identity
import FeatureKit
import AccessPolicy
import NodeSupport
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import RecordStore

/// The FHIR interface, files and sensitivity labels.
package enum FHIREndpoints: EndpointProvider {
    package static let extensionPoints: [Any.Type] = [(any EndpointProvider.Type).self]

    package static let endpoints = interactions + FHIRHandler.metaEndpoints

    private static let interactions: [Endpoint] = [
        Endpoint(
            .get, "/api/v1/uploads/{id}", name: "uploadStatus", permission: authors,
            documentation: .uploadStatus
        ) { try await FHIRHandler($0).uploadStatus() },
        Endpoint(
            .patch, "/api/v1/uploads/{id}", name: "appendToUpload", permission: authors,
            traits: [.onRecords, .inEmergencies, .onOneRecord], documentation: .appendToUpload
        ) { try await FHIRHandler($0).appendToUpload() },
        Endpoint(
            .delete, "/api/v1/uploads/{id}", name: "cancelUpload", permission: authors,
            documentation: .cancelUpload
        ) { try await FHIRHandler($0).cancelUpload() },
        Endpoint(
            .post, "/api/v1/labels", name: "relabel", permission: .roles([.privacyOfficer]),
            traits: [.onRecords], documentation: .relabel
        ) { try await FHIRHandler($0).relabel() },
        Endpoint(
            .get, "/api/v1/labels/{type}/{id}", name: "labels",
            permission: .roles(Permissions.tracers), traits: [.onRecords], documentation: .labels
        ) { try await FHIRHandler($0).labels() },
        Endpoint(
            .get, "/fhir/metadata", name: "capabilities", permission: .open, traits: [.anyOrigin],
            documentation: .read("The CapabilityStatement.", problems: [406])
        ) { try await FHIRHandler($0).capabilities() },
        Endpoint(
            .post, "/fhir", name: "bundle", permission: authors, traits: changingOne,
            documentation: .write("A transaction or batch.", statuses: [200])
        ) { try await FHIRHandler($0).bundle() },
        Endpoint(
            .post, "/fhir/Binary", name: "createBinary", permission: authors, traits: writingOne,
            documentation: .upload("Uploads a file.")
        ) { try await FHIRHandler($0).createBinary() },
        Endpoint(
            .options, "/fhir/Binary", name: "uploadLimits", permission: authors,
            documentation: .uploadLimits
        ) { try FHIRHandler($0).uploadLimits() },
        Endpoint(
            .put, "/fhir/Binary/{id}", name: "updateBinary", permission: authors,
            traits: writingOne, documentation: .upload("Uploads a file with the given id.")
        ) { try await FHIRHandler($0).updateBinary() },
        Endpoint(
            .get, "/fhir/Binary/{id}", name: "readBinary", permission: readers, traits: readingOne,
            documentation: .download("Downloads a file or a byte range of it.")
        ) { try await FHIRHandler($0).readBinary() },
        Endpoint(
            .get, "/fhir/Binary/{id}/_history/{vid}", name: "vreadBinary", permission: readers,
            traits: readingOne, documentation: .download("One version of a file.")
        ) { try await FHIRHandler($0).vreadBinary() },
        Endpoint(
            .post, "/fhir/{type}", name: "create", permission: authors, traits: changingOne,
            documentation: .write("Creates a resource.", statuses: [200, 201, 204])
        ) { try await FHIRHandler($0).checked { try await $0.create() } },
        Endpoint(
            .get, "/fhir/{type}", name: "search", permission: readers, traits: reading,
            documentation: .search("Searches resources of a type.")
        ) { try await FHIRHandler($0).searchType() },
        Endpoint(
            .post, "/fhir/{type}/_search", name: "searchForm", permission: readers, traits: reading,
            documentation: .searchForm
        ) { try await FHIRHandler($0).searchType() },
        Endpoint(
            .get, "/fhir/{type}/{id}", name: "read", permission: readers, traits: readingOne,
            documentation: .read("One resource.")
        ) { try await FHIRHandler($0).read() },
        Endpoint(
            .put, "/fhir/{type}/{id}", name: "update", permission: authors, traits: changingOne,
            documentation: .write("Creates or updates a resource.", statuses: [200, 201, 204])
        ) { try await FHIRHandler($0).checked { try await $0.update() } },
        Endpoint(
            .delete, "/fhir/{type}/{id}", name: "delete", permission: authors, traits: changing,
            documentation: .write("Deletes a resource.", body: [], statuses: [200, 204])
        ) { try await FHIRHandler($0).delete() },
        Endpoint(
            .get, "/fhir/{type}/{id}/_history", name: "history", permission: readers,
            traits: reading, documentation: .versions("The versions of a resource, newest first.")
        ) { try await FHIRHandler($0).history() },
        Endpoint(
            .get, "/fhir/{type}/{id}/_history/{vid}", name: "vread", permission: readers,
            traits: readingOne, documentation: .read("One version of a resource.")
        ) { try await FHIRHandler($0).vread() },
        Endpoint(
            .patch, "/fhir/{type}/{id}", name: "patch", permission: authors, traits: changingOne,
            documentation: .patching("Patches a resource.")
        ) { try await FHIRHandler($0).checked { try await $0.patch() } },
        Endpoint(
            .put, "/fhir/{type}", name: "conditionalUpdate", permission: authors, traits: changing,
            documentation: .write(
                "Updates the resource that the query matches, or creates one.",
                statuses: [200, 201])
        ) { try await FHIRHandler($0).checked { try await $0.update() } },
        Endpoint(
            .patch, "/fhir/{type}", name: "conditionalPatch", permission: authors, traits: changing,
            documentation: .patching("Patches the resource that the query matches.")
        ) { try await FHIRHandler($0).checked { try await $0.patch() } },
        Endpoint(
            .delete, "/fhir/{type}", name: "conditionalDelete", permission: authors,
            traits: changing,
            documentation: .write(
                "Deletes the resource that the query matches.", body: [], statuses: [200, 204])
        ) { try await FHIRHandler($0).delete() },
        Endpoint(
            .get, "/fhir/_history", name: "systemHistory", permission: readers, traits: reading,
            documentation: .versions("The versions of all resources, newest first.")
        ) { try await FHIRHandler($0).history(type: nil) },
        Endpoint(
            .get, "/fhir/{type}/_history", name: "typeHistory", permission: readers,
            traits: reading, documentation: .typeHistory
        ) { try await FHIRHandler($0).history(type: try $0.call.resourceType()) },
        Endpoint(
            .get, "/fhir", name: "searchSystem", permission: readers, traits: reading,
            documentation: .search("Searches resources of several types.", takesTypes: true)
        ) { try await FHIRHandler($0).searchSystem() },
        Endpoint(
            .post, "/fhir/_search", name: "searchSystemForm", permission: readers, traits: reading,
            documentation: .searchForm
        ) { try await FHIRHandler($0).searchSystem() },
        Endpoint(
            .get, "/fhir/{type}/{id}/{member}", name: "searchCompartment", permission: readers,
            traits: reading,
            documentation: .search(
                "Searches one type in a compartment, or with * all.", takesTypes: true)
        ) { try await FHIRHandler($0).searchCompartment(member: $0.call.argument(2)) },
        Endpoint(
            .post, "/fhir/{type}/{id}/{member}/_search", name: "searchCompartmentForm",
            permission: readers, traits: reading, documentation: .searchForm
        ) { try await FHIRHandler($0).searchCompartment(member: $0.call.argument(2)) },
        Endpoint(
            .post, "/fhir/{type}/{id}/_search", name: "searchWholeCompartmentForm",
            permission: readers, traits: reading, documentation: .searchForm
        ) { try await FHIRHandler($0).searchCompartment(member: "*") },
        // Without it, `_history` would be taken for the id of a file.
        Endpoint(
            .get, "/fhir/Binary/_history", name: "binaryHistory", permission: readers,
            traits: reading, documentation: .typeHistory
        ) { try await FHIRHandler($0).history(type: "Binary") },
    ]

    private static let reading: Endpoint.Traits = [.forApplications, .onRecords, .inEmergencies]
    private static let writing = reading.union(.waitsForFinal)
    private static let readingOne = reading.union(.onOneRecord)
    private static let writingOne = writing.union(.onOneRecord)
    /// For resources, unlike files.
    private static let changing = writing.union(.takesWriteHeaders)
    private static let changingOne = changing.union(.onOneRecord)
    private static let authors = Permissions.Rule.roles(Permissions.authors)
    private static let readers = Permissions.Rule.roles(Permissions.readers)
}

/// Answers the routes of `FHIREndpoints`.
struct FHIRHandler: RouteHandler {
    let context: RouteContext

    // The protocol's own are generic, and copy the context at each use.
    var call: Call { context.call }
    var caller: Caller { get throws { try context.call.requireCaller() } }
    var reader: RecordReader { get throws { try context.handlers.reader(context.call) } }
    var services: FeatureServices { context.handlers.node.services }

    /// Answers a write under the site's rules, such as required profiles.
    func checked(_ write: (FHIRHandler) async throws -> Response) async rethrows -> Response {
        try await services.withWriteRules { try await write(self) }
    }
}
