import AccessPolicy
package import HTTPKit
import HTTPTypes
import Hummingbird

extension HL7v2Feature: EndpointProvider {
    package static let endpoints = [
        Endpoint(
            .get, "/api/v1/hl7v2/results/{id}", name: "readResultAsHL7v2",
            permission: .roles(Permissions.treating), traits: .onRecords,
            documentation: .one(
                "A DiagnosticReport with its results as an HL7 v2.5.1 ORU^R01 message.",
                HL7Importer.mediaType, APISchema.string, problems: [404, 410, 422])
        ) { context in
            try context.requireNoQuery()
            let reader = try context.reader
            let report = try await reader.read(
                type: "DiagnosticReport", id: context.call.argument(0))
            let tables = context.node.hl7Importer.tables
            return Response.bytes(
                try await reader.resultMessage(report, tables: tables),
                mediaType: HL7Importer.mediaType)
        }
    ]
}
