import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension SupplyChainFeature: EndpointProvider {
    /// Whoever gives a medicine may check its pack.
    static let verifiers = staff.union(Permissions.treating)

    package static let endpoints: [Endpoint] = actions + reads + pages

    private static let actions = PackAction.allCases.map { action in
        Endpoint(
            .post, "/api/v1/packs/\(action.rawValue)",
            name: "packs" + action.rawValue.prefix(1).uppercased() + action.rawValue.dropFirst(),
            permission: .roles(action.roles), documentation: .packAction(action)
        ) { handlers, call in
            try .packs(
                await handlers.node.supplyChain.perform(
                    action, try await call.packRequest(), by: call.requireCaller(),
                    key: call.header(.idempotencyKey)))
        }
    }

    private static let reads: [Endpoint] = [
        Endpoint(
            .post, "/api/v1/packs/verify", name: "verifyPack", permission: .roles(verifiers),
            documentation: .verifyPack
        ) { handlers, call in
            guard let code = try await call.packRequest().code else {
                throw NodeError(.badRequest, "code is required")
            }
            return try .packs(await handlers.node.supplyChain.verify(code))
        },
        Endpoint(
            .get, "/api/v1/packs/journey", name: "packJourney", permission: .roles(staff),
            documentation: .packJourney
        ) { try .packs(await $0.node.supplyChain.journey($1.packCode() ?? "")) },
        Endpoint(
            .get, "/api/v1/packs/stock", name: "packStock", permission: .roles(staff),
            documentation: .packStock
        ) { handlers, _ in try .packs(["lots": await handlers.node.supplyChain.stock()]) },
        Endpoint(
            .get, "/api/v1/packs/shipments", name: "packShipments", permission: .roles(staff),
            documentation: .packShipments
        ) { handlers, _ in try .packs(["shipments": handlers.node.supplyChain.shipments()]) },
    ]

    private static let pages: [Endpoint] =
        [
            Endpoint(
                .get, "/packs", name: "verifyPackPage", permission: .roles(verifiers),
                traits: .page,
                documentation: .page("Verify a pack by its code.")
            ) { try await $0.verifyPackPage($1) },
            Endpoint(
                .get, "/packs/journey", name: "packJourneyPage", permission: .roles(staff),
                traits: .page, documentation: .page("A pack's journey and its temperatures.")
            ) { try await $0.packJourneyPage($1) },
            Endpoint(
                .get, "/packs/stock", name: "packStockPage", permission: .roles(staff),
                traits: .page,
                documentation: .page("Stock by lot, with what expires soon and what was wasted.")
            ) { try await $0.packStockPage($1) },
        ]
        + Endpoint.form(
            "/packs/{action}", name: "packForm", permission: .roles(staff), traits: [],
            summary: "Register, commission, pack, ship, receive, dispense, destroy or recall."
        ) { try await $0.packForm($1) }
}

extension Call {
    /// `PackRequest.packsMax` Digital Links.
    private static let packBodyBytesMax = 4 << 20

    fileprivate func packRequest() async throws -> PackRequest {
        try await body.collect(limitBytes: Call.packBodyBytesMax) { try PackJSON.decode($0) }
    }

    /// The query parameter `code`.
    func packCode() throws -> String? {
        try parameters().first { $0.name == "code" && !$0.value.isEmpty }?.value
    }
}

extension Response {
    fileprivate static func packs(_ value: some Encodable) throws -> Response {
        .json(try PackJSON.encode(value), isFHIR: false)
    }
}
