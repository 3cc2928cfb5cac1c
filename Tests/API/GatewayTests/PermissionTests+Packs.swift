extension PermissionTests {
    /// The supply chain's routes. Each form checks its action's roles again.
    static let packRoutes: [(route: String, who: String)] = [
        ("POST /api/v1/packs/products", "as"),
        ("POST /api/v1/packs/locations", "as"),
        ("POST /api/v1/packs/commission", "as"),
        ("POST /api/v1/packs/recall", "as"),
        ("POST /api/v1/packs/exit", "as"),
        ("POST /api/v1/packs/move", "asP"),
        ("POST /api/v1/packs/aggregate", "asP"),
        ("POST /api/v1/packs/unpack", "asP"),
        ("POST /api/v1/packs/ship", "asP"),
        ("POST /api/v1/packs/receive", "asP"),
        ("POST /api/v1/packs/cancel", "asP"),
        ("POST /api/v1/packs/temperature", "asP"),
        ("POST /api/v1/packs/destroy", "asP"),
        ("POST /api/v1/packs/dispense", "aP"),
        ("POST /api/v1/packs/undo", "aP"),
        ("POST /api/v1/packs/verify", "asp"),
        ("GET /api/v1/packs/journey", "asP"),
        ("GET /api/v1/packs/stock", "asP"),
        ("GET /api/v1/packs/shipments", "asP"),
        ("GET /packs", "asp"),
        ("GET /packs/journey", "asP"),
        ("GET /packs/stock", "asP"),
        ("GET /packs/{action}", "asP"),
        ("POST /packs/{action}", "asP"),
    ]
}
