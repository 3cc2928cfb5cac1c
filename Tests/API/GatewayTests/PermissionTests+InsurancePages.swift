extension PermissionTests {
    /// The console pages of insurance.
    static let insurancePageRoutes: [(route: String, who: String)] =
        [
            ("GET /claims", "cDPI"), ("GET /claims/{id}", "cDPIG"), ("GET /insurance", "G"),
            ("GET /plans", "I"), ("GET /policies", "I"), ("GET /policies/{id}", "cDPIG"),
            ("POST /policies/{id}/issue", "I"), ("POST /policies/{id}/sign", "G"),
            ("GET /billing/{id}", "cDP"),
        ] + insuranceForms.flatMap { [("GET \($0.path)", $0.who), ("POST \($0.path)", $0.who)] }

    private static let insuranceForms: [(path: String, who: String)] = [
        ("/claims/{id}/decide", "I"), ("/claims/{id}/pay", "I"), ("/claims/{id}/confirm", "cDP"),
        ("/claims/{id}/cancel", "cDP"), ("/claims/{id}/correct", "cDP"),
        ("/claims/{id}/secondary", "cDP"), ("/claims/{id}/appeal", "G"),
        ("/claims/{id}/dispute", "G"), ("/new-plan", "I"), ("/policies/{id}/end", "cDPIG"),
        ("/billing/{id}/policy", "cDP"), ("/billing/{id}/eligibility", "cDP"),
        ("/billing/{id}/authorisation", "cDP"), ("/bill-visit/{id}", "cDP"),
        ("/bill-dispense/{id}", "cDP"), ("/find-claims", "I"), ("/payment-run", "I"),
        ("/claims/{id}/ask", "I"), ("/claims/{id}/answer", "cDP"), ("/claims/{id}/reopen", "I"),
        ("/claims/{id}/refund", "I"),
    ]
}
