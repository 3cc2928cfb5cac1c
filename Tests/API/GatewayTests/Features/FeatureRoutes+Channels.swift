extension FeatureRoutes {
    static let channels = FeatureRoutes(
        permissions: [
            ("GET /api/v1/ledgers", "au"), ("GET /ledgers", "au"), ("POST /ledgers/{id}", "a"),
            ("GET /new-ledger", "a"), ("POST /new-ledger", "a"),
        ],
        // They read no record.
        apart: ["ledgers", "ledgersPage", "agreeOnLedger", "newLedger", "newLedgerSubmit"])
}
