package import CairnKit

extension SupplyChainFeature: EndpointProvider {
    /// Whoever gives a medicine may check its pack.
    static let verifiers = staff.union(Permissions.treating)

    package static let endpoints: [Endpoint] = actions + reads + pages

    /// `PackRequest.packsMax` Digital Links.
    private static let bodyBytesMax = 4 << 20

    private static let actions = PackAction.allCases.map { action in
        Endpoint(
            PackRoutes.perform(action),
            name: "packs" + action.rawValue.prefix(1).uppercased() + action.rawValue.dropFirst(),
            permission: .roles(action.roles), documentation: action.documentation
        ) { context in
            // A misspelt temperature limit would register a product without one.
            let request = try await context.call.json(
                PackRequest.self, limitBytes: bodyBytesMax,
                ignoring: action == .register ? [] : .unknownFields
            ) { $0 }
            return try .json(
                encoding: try await PackPages(context).service.perform(
                    action, request, by: context.caller, key: context.call.header(.idempotencyKey)))
        }
    }

    private static let reads: [Endpoint] = [
        .json(
            PackRoutes.verify, name: "verifyPack", permission: .roles(verifiers),
            summary: "Verify a pack by its GS1 DataMatrix string or Digital Link.",
            bodyBytesMax: bodyBytesMax, ignoring: [.unknownParameters, .unknownFields]
        ) { try await $0.node.supplyChain.verify($1.code) },
        .json(
            PackRoutes.journey, name: "packJourney", permission: .roles(staff),
            summary: "A pack's events and temperatures at all its holders.",
            query: [
                .init(
                    name: "code", summary: "The pack's code.", schema: APISchema.string,
                    isRequired: true)
            ],
            problems: [404, 503], ignoring: .unknownParameters
        ) { try await $0.node.supplyChain.journey($0.call.packCode() ?? "") },
        .json(
            PackRoutes.stock, name: "packStock", permission: .roles(staff),
            summary: "This member's packs by lot.", query: [PackRoutes.channel],
            problems: [404, 503],
            ignoring: .unknownParameters
        ) {
            let service = try PackPages($0).service
            return try await PackRoutes.Stock(
                lots: service.listedStock(), outdatedChannels: service.outdatedChannels())
        },
        .json(
            PackRoutes.shipments, name: "packShipments", permission: .roles(staff),
            summary: "Shipments in transit from and to this member.", query: [PackRoutes.channel],
            problems: [404, 503], ignoring: .unknownParameters
        ) {
            PackRoutes.Shipments(shipments: try await PackPages($0).service.listedShipments())
        },
        .json(
            PackRoutes.events, name: "packEvents", permission: .roles(staff),
            summary: "This member's waiting and latest events, each with its effect.",
            query: [
                .init(
                    name: "code", summary: "Only those that name this pack or container.",
                    schema: APISchema.string)
            ],
            problems: [503]
        ) {
            PackRoutes.Events(
                events: try await $0.node.supplyChain.listedEvents(about: $0.call.packCode()))
        },
    ]

    private static let pages: [Endpoint] =
        [
            .page(
                "/packs", name: "verifyPackPage", permission: .roles(verifiers), traits: [],
                summary: "Verify a pack by its code.", problems: [404]
            ) { try await PackPages($0).verifyPackPage() },
            .page(
                "/packs/journey", name: "packJourneyPage", permission: .roles(staff), traits: [],
                summary: "A pack's journey and its temperatures.", problems: [404]
            ) { try await PackPages($0).packJourneyPage() },
            .page(
                "/packs/stock", name: "packStockPage", permission: .roles(staff), traits: [],
                summary: "Stock by lot, with what expires soon and what was wasted.",
                problems: [404]
            ) { try await PackPages($0).packStockPage() },
            .page(
                "/packs/events", name: "packEventsPage", permission: .roles(staff), traits: [],
                summary: "Supply events with their effects.", problems: [404]
            ) { try await PackPages($0).packEventsPage() },
        ]
        + Endpoint.form(
            "/packs/{action}", name: "packForm", permission: .roles(staff), traits: [],
            summary: "Register, commission, ship, receive, dispense, hold, correct or recall."
        ) { try await PackPages($0).packForm() }
}

extension Call {
    /// The query parameter `code`.
    func packCode() throws -> String? {
        try parameters().first { $0.name == "code" && !$0.value.isEmpty }?.value
    }
}
