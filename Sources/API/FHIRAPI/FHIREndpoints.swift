import NodeSupport
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

/// The FHIR interface, files and sensitivity labels.
package enum FHIREndpoints: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/api/v1/uploads/{id}", name: "uploadStatus",
            permission: .roles(Permissions.authors), documentation: .uploadStatus
        ) { try await $0.uploadStatus($1) },
        Endpoint(
            .patch, "/api/v1/uploads/{id}", name: "appendToUpload",
            permission: .roles(Permissions.authors),
            traits: [.onRecords, .inEmergencies, .onOneRecord], documentation: .appendToUpload
        ) { try await $0.appendToUpload($1) },
        Endpoint(
            .delete, "/api/v1/uploads/{id}", name: "cancelUpload",
            permission: .roles(Permissions.authors), documentation: .cancelUpload
        ) { try await $0.cancelUpload($1) },
        Endpoint(
            .post, "/api/v1/labels", name: "relabel", permission: .roles([.privacyOfficer]),
            traits: [.onRecords], documentation: .relabel
        ) { try await $0.relabel($1) },
        Endpoint(
            .get, "/api/v1/labels/{type}/{id}", name: "labels",
            permission: .roles(Permissions.tracers), traits: [.onRecords], documentation: .labels
        ) { try await $0.labels($1) },
        Endpoint(
            .get, "/fhir/metadata", name: "capabilities", permission: .open, traits: [.anyOrigin],
            documentation: .capabilities
        ) { try $0.capabilities($1) },
        Endpoint(
            .post, "/fhir", name: "bundle", permission: .roles(Permissions.authors),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord, .waitsForFinal],
            documentation: .bundle
        ) { try await $0.bundle($1) },
        Endpoint(
            .post, "/fhir/Binary", name: "createBinary", permission: .roles(Permissions.authors),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord, .waitsForFinal],
            documentation: .createBinary
        ) { try await $0.createBinary($1) },
        Endpoint(
            .options, "/fhir/Binary", name: "uploadLimits", permission: .roles(Permissions.authors),
            documentation: .uploadLimits
        ) { try $0.uploadLimits($1) },
        Endpoint(
            .put, "/fhir/Binary/{id}", name: "updateBinary",
            permission: .roles(Permissions.authors),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord, .waitsForFinal],
            documentation: .updateBinary
        ) { try await $0.updateBinary($1) },
        Endpoint(
            .get, "/fhir/Binary/{id}", name: "readBinary", permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord],
            documentation: .readBinary
        ) { try await $0.readBinary($1) },
        Endpoint(
            .get, "/fhir/Binary/{id}/_history/{vid}", name: "vreadBinary",
            permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord],
            documentation: .vreadBinary
        ) { try await $0.vreadBinary($1) },
        Endpoint(
            .post, "/fhir/{type}", name: "create", permission: .roles(Permissions.authors),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord, .waitsForFinal],
            documentation: .create
        ) { try await $0.create($1) },
        Endpoint(
            .get, "/fhir/{type}", name: "search", permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies],
            documentation: .search("Searches resources of a type.")
        ) { try await $0.search($1) },
        Endpoint(
            .post, "/fhir/{type}/_search", name: "searchForm",
            permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies], documentation: .searchForm
        ) { try await $0.searchForm($1) },
        Endpoint(
            .get, "/fhir/{type}/{id}", name: "read", permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord],
            documentation: .read
        ) { try await $0.read($1) },
        Endpoint(
            .put, "/fhir/{type}/{id}", name: "update", permission: .roles(Permissions.authors),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord, .waitsForFinal],
            documentation: .update
        ) { try await $0.update($1) },
        Endpoint(
            .delete, "/fhir/{type}/{id}", name: "delete", permission: .roles(Permissions.authors),
            traits: [.forApplications, .onRecords, .inEmergencies, .waitsForFinal],
            documentation: .delete
        ) { try await $0.delete($1) },
        Endpoint(
            .get, "/fhir/{type}/{id}/_history", name: "history",
            permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies], documentation: .history
        ) { try await $0.history($1) },
        Endpoint(
            .get, "/fhir/{type}/{id}/_history/{vid}", name: "vread",
            permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies, .onOneRecord],
            documentation: .vread
        ) { try await $0.vread($1) },
        Endpoint(
            .patch, "/fhir/{type}/{id}", name: "patch", permission: .roles(Permissions.authors),
            traits: writing.union(.onOneRecord), documentation: .patch
        ) { try await $0.patch($1) },
        Endpoint(
            .put, "/fhir/{type}", name: "conditionalUpdate",
            permission: .roles(Permissions.authors), traits: writing,
            documentation: .conditionalUpdate
        ) { try await $0.update($1) },
        Endpoint(
            .patch, "/fhir/{type}", name: "conditionalPatch",
            permission: .roles(Permissions.authors), traits: writing,
            documentation: .conditionalPatch
        ) { try await $0.patch($1) },
        Endpoint(
            .delete, "/fhir/{type}", name: "conditionalDelete",
            permission: .roles(Permissions.authors), traits: writing,
            documentation: .conditionalDelete
        ) { try await $0.delete($1) },
        Endpoint(
            .get, "/fhir/_history", name: "systemHistory", permission: .roles(Permissions.readers),
            traits: reading, documentation: .systemHistory
        ) { try await $0.history($1, type: nil) },
        Endpoint(
            .get, "/fhir/{type}/_history", name: "typeHistory",
            permission: .roles(Permissions.readers), traits: reading, documentation: .typeHistory
        ) { try await $0.history($1, type: try $1.resourceType()) },
        Endpoint(
            .get, "/fhir", name: "searchSystem", permission: .roles(Permissions.readers),
            traits: reading,
            documentation: .search("Searches resources of several types.", takesTypes: true)
        ) {
            try $1.body.requireNone()
            return try await $0.searchSystem($1, query: $1.query ?? "")
        },
        Endpoint(
            .post, "/fhir/_search", name: "searchSystemForm",
            permission: .roles(Permissions.readers),
            traits: reading, documentation: .searchForm
        ) { handlers, call in
            try await handlers.searchForm(call) { try await handlers.searchSystem(call, query: $0) }
        },
        Endpoint(
            .get, "/fhir/{type}/{id}/{member}", name: "searchCompartment",
            permission: .roles(Permissions.readers), traits: reading,
            documentation: .search(
                "Searches one type in a compartment, or with * all.", takesTypes: true)
        ) {
            try $1.body.requireNone()
            return try await $0.searchCompartment($1, member: $1.argument(2), query: $1.query ?? "")
        },
        Endpoint(
            .post, "/fhir/{type}/{id}/{member}/_search", name: "searchCompartmentForm",
            permission: .roles(Permissions.readers), traits: reading, documentation: .searchForm
        ) { handlers, call in
            try await handlers.searchForm(call) {
                try await handlers.searchCompartment(call, member: call.argument(2), query: $0)
            }
        },
        Endpoint(
            .post, "/fhir/{type}/{id}/_search", name: "searchWholeCompartmentForm",
            permission: .roles(Permissions.readers), traits: reading, documentation: .searchForm
        ) { handlers, call in
            try await handlers.searchForm(call) {
                try await handlers.searchCompartment(call, member: "*", query: $0)
            }
        },
        // Without it, `_history` would be taken for the id of a file.
        Endpoint(
            .get, "/fhir/Binary/_history", name: "binaryHistory",
            permission: .roles(Permissions.readers), traits: reading, documentation: .typeHistory
        ) { try await $0.history($1, type: "Binary") },
    ]

    private static let reading: Endpoint.Traits = [.forApplications, .onRecords, .inEmergencies]
    private static let writing = reading.union(.waitsForFinal)
}
