package import HTTPKit
import HTTPTypes
import Hummingbird

extension BulkExportFeature: EndpointProvider {
    package static let endpoints: [Endpoint] =
        kickOff("/fhir/$export", name: "systemExport", .system)
        + kickOff("/fhir/Patient/$export", name: "patientExport", .patient)
        + kickOff("/fhir/Group/{id}/$export", name: "groupExport", .group) + jobs

    private static let jobs = [
        Endpoint(
            .get, "/fhir/_export/{id}", name: "exportStatus",
            permission: .roles(Permissions.readers), traits: [.forApplications, .onRecords],
            documentation: .exportStatus
        ) { try $0.exportStatus($1) },
        Endpoint(
            .delete, "/fhir/_export/{id}", name: "cancelExport",
            permission: .roles(Permissions.readers), traits: [.forApplications],
            documentation: .cancelExport
        ) { try await $0.cancelExport($1) },
        Endpoint(
            .get, "/fhir/_export/{id}/{name}", name: "exportFile",
            permission: .roles(Permissions.readers), traits: [.forApplications, .onRecords],
            documentation: .exportFile
        ) { try await $0.exportFile($1) },
    ]

    private static func kickOff(_ path: String, name: String, _ level: ExportLevel) -> [Endpoint] {
        [HTTPRequest.Method.get, .post].map { method in
            Endpoint(
                method, path, name: method == .post ? name + "ByPost" : name,
                permission: .roles(Permissions.readers), traits: [.forApplications, .onRecords],
                documentation: .kickOff(level, hasBody: method == .post)
            ) { try await $0.kickOff($1, level) }
        }
    }
}

/// What a kick-off route exports; the raw value says it in the API's documentation.
enum ExportLevel: String {
    case system = "all records"
    case patient = "all patients' records"
    case group = "the records of a Group's members"
}
