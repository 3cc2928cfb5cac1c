extension FeatureRoutes {
    static let offline = FeatureRoutes(
        permissions: [
            ("GET /api/v1/outbox", "o"), ("GET /outbox", "o"),
            ("POST /api/v1/outbox/{id}/release", "o"), ("POST /api/v1/outbox/{id}/discard", "o"),
            ("GET /console/sample/link", "*"), ("POST /console/sample/link", "*"),
        ],
        // A privacy officer may know of every record, and the demo's switch reads none.
        apart: [
            "outbox", "outboxPage", "releaseHeldWrite", "discardHeldWrite", "sampleLink",
            "switchSampleLink",
        ])
}
