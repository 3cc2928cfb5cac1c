import AccessPolicy
import ConsoleKit
import HL7v2Parser
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension HL7v2Feature: EndpointProvider {
    private static let administrators = Permissions.Rule.roles([.administrator])

    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/api/v1/hl7v2/results/{id}", name: "readResultAsHL7v2",
            permission: .roles(Permissions.treating), traits: .onRecords,
            documentation: .one(
                "A DiagnosticReport with its results as an HL7 v2.5.1 ORU^R01 message.",
                HL7Importer.mediaType, APISchema.string, problems: [404, 410, 422])
        ) { context in
            try context.requireNoQuery()
            let reader = try context.reader
            let report = try FHIRValue(
                await reader.read(type: "DiagnosticReport", id: context.call.argument(0)))
            let composer = MessageComposer(node: context.node, reader: reader)
            let message = try await composer.result(report, composer.patient(of: report))
            return Response.bytes(try composer.bytes(message), mediaType: HL7Importer.mediaType)
        },
        .json(
            ChannelRoutes.list, name: "hl7v2Channels", permission: Permissions.operations,
            summary: "Each HL7 v2 channel's last messages, counts, errors and parked messages."
        ) { try ChannelHandler($0).list() },
        .json(
            ChannelRoutes.act, name: "actOnHL7v2Channel", permission: administrators,
            summary:
                "Resends or dismisses a parked message, or all; or skips one that keeps failing.",
            problems: [404, 409, 422]
        ) { try ChannelHandler($0).act($1) },
        .page(
            "/channels", name: "channelsPage", permission: Permissions.operations, traits: [],
            summary: "The HL7 v2 channels.", problems: [404]
        ) { try await ChannelHandler($0).listPage() },
        .post(
            "/channels/{id}", name: "channelsPageSubmit", permission: administrators, traits: [],
            summary: "Resends, dismisses or skips a channel's message."
        ) { try await ChannelHandler($0).submit() },
        .page(
            "/parked-messages/{id}", name: "parkedMessagePage",
            permission: .roles(Permissions.treating),
            summary: "A parked HL7 v2 message, written from the records that the caller may read."
        ) { try await ChannelHandler($0).messagePage() },
    ]
}
