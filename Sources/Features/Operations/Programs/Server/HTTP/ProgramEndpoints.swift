package import CairnKit

extension ProgramsFeature: EndpointProvider {
    private static let staff = Permissions.Rule.roles(
        Set(Role.allCases).subtracting([.patient, .guardian]))
    private static let channel = APIOperation.Parameter(
        name: "channel", summary: "The channel; main by default.", schema: APISchema.string)

    package static let endpoints: [Endpoint] = [
        .json(
            ProgramRoutes.list, name: "programs", permission: staff,
            summary: "The programs that a channel runs.", query: [channel], problems: [404]
        ) { try ProgramHandler($0).list() },
        .json(
            ProgramRoutes.state, name: "programState", permission: staff,
            summary: "A page of a program's state, in the order of its keys.",
            query: [
                channel,
                .init(name: "from", summary: "The first key, in hex.", schema: APISchema.string),
            ], problems: [404]
        ) { try ProgramHandler($0).entries() },
        .json(
            ProgramRoutes.events, name: "programEvents", permission: staff,
            summary: "A program's latest events, oldest first.",
            query: [
                channel,
                .init(
                    name: "transaction", summary: "Only the events of this call.",
                    schema: APISchema.digest),
            ], problems: [404]
        ) { try await ProgramHandler($0).events() },
        .json(
            ProgramRoutes.query, name: "queryProgram", permission: staff,
            summary: "Runs a method that changes nothing, as the caller.", query: [channel],
            problems: [404, 503], bodyBytesMax: ProgramHandler.queryBytesMax
        ) { try await ProgramHandler($0).query($1) },
        .page(
            "/programs", name: "programsPage", permission: staff, traits: [],
            summary: "The programs on the caller's channels.", problems: [404]
        ) { try await ProgramHandler($0).overview() },
        .page(
            "/programs/{name}", name: "programPage", permission: staff, traits: [],
            summary: "A program with its state and events.", problems: [404]
        ) { try await ProgramHandler($0).programPage() },
    ]
}
