extension FeatureRoutes {
    static let publicAnchor = FeatureRoutes(
        permissions: [
            ("GET /api/v1/anchor", "au"), ("POST /api/v1/anchor/invoices", "pcG"),
            ("POST /api/v1/anchor/locks", "ak"), ("POST /api/v1/anchor/withdrawals", "ak"),
            ("POST /api/v1/anchor/contracts", "ak"),
        ],
        // Only invoices read records, and need a chain: see PublicAnchorTests.
        apart: ["anchorStatus", "anchorInvoice", "anchorLock", "anchorWithdraw", "anchorRedeploy"])
}
