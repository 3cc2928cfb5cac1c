package import CairnKit
import HL7v2Parser

extension HL7v2Feature: EndpointProvider {
    private static let administrators = Permissions.Rule.roles([.administrator])

    package static let endpoints: [Endpoint] = interfaceEndpoints + logEndpoints

    private static let interfaceEndpoints: [Endpoint] = [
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
            let message = try await composer.result(report, was: nil, composer.patient(of: report))
            return Response.bytes(try composer.bytes(message), mediaType: HL7Importer.mediaType)
        },
        .json(
            InterfaceRoutes.list, name: "hl7v2Interfaces", permission: Permissions.operations,
            summary: "Each HL7 v2 interface's last messages, counts, errors and parked messages."
        ) { try InterfaceHandler($0).list() },
        .json(
            InterfaceRoutes.act, name: "actOnHL7v2Interface", permission: administrators,
            summary:
                "Resends or dismisses a parked message, or all; or skips one that keeps failing.",
            problems: [404, 409, 422]
        ) { try InterfaceHandler($0).act($1) },
        .page(
            "/interfaces", name: "interfacesPage", permission: Permissions.operations, traits: [],
            summary: "The HL7 v2 interfaces.", problems: [404]
        ) { try await InterfaceHandler($0).listPage() },
        .post(
            "/interfaces/{id}", name: "interfacesPageSubmit", permission: administrators,
            traits: [],
            summary: "Resends, dismisses or skips an interface's message."
        ) { try await InterfaceHandler($0).submit() },
        .page(
            "/parked-messages/{id}", name: "parkedMessagePage",
            permission: .roles(Permissions.treating),
            summary: "A parked HL7 v2 message, written from the records that the caller may read."
        ) { try await InterfaceHandler($0).messagePage() },
    ]

    private static let logEndpoints: [Endpoint] = [
        .json(
            LogRoutes.list, name: "hl7v2Messages", permission: Permissions.operations,
            traits: .onRecords,
            summary: "The HL7 v2 messages that were received and sent, newest first.",
            query: LogRoutes.parameters.map {
                .init(name: $0, summary: $1, schema: APISchema.string)
            }
        ) { try await LogHandler($0).list() },
        .json(
            LogRoutes.read, name: "hl7v2Message", permission: Permissions.operations,
            traits: .onRecords,
            summary: "One of them, with its content if the caller may read its records.",
            problems: [404]
        ) { try await LogHandler($0).read() },
        .json(
            LogRoutes.replay, name: "replayHL7v2Message", permission: administrators,
            traits: .onRecords,
            summary: "Stores a received message again, or sends a sent one's bytes again.",
            problems: [404, 409, 422]
        ) { try await LogHandler($0).replay() },
        .page(
            LogHandler.path, name: "messageLogPage", permission: Permissions.operations,
            summary: "The HL7 v2 message log."
        ) { try await LogHandler($0).listPage() },
        .page(
            LogHandler.path + "/{id}", name: "loggedMessagePage",
            permission: Permissions.operations, summary: "A logged HL7 v2 message and its answer."
        ) { try await LogHandler($0).messagePage() },
        .post(
            LogHandler.path + "/{id}", name: "loggedMessagePageSubmit", permission: administrators,
            summary: "Replays a logged HL7 v2 message."
        ) { try await LogHandler($0).submit() },
    ]
}
