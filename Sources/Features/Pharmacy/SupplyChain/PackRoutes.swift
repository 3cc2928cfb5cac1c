import NodeSupport

/// The JSON routes for packs.
enum PackRoutes {
    struct Code: Codable { let code: String }
    struct Stock: Codable { let lots: [StockLine] }
    struct Shipments: Codable { let shipments: [ShipmentLine] }

    static let verify = Route<Code, Verification>(.post, "/api/v1/packs/verify")
    static let journey = Route<NoBody, Journey>(.get, "/api/v1/packs/journey")
    static let stock = Route<NoBody, Stock>(.get, "/api/v1/packs/stock")
    static let shipments = Route<NoBody, Shipments>(.get, "/api/v1/packs/shipments")

    static func perform(_ action: PackAction) -> Route<PackRequest, PackOutcome> {
        Route(.post, "/api/v1/packs/\(action.rawValue)")
    }
}
