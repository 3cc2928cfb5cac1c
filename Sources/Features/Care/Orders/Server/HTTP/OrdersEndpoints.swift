package import CairnKit

extension OrdersFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = pages + forms + decisionSupport

    private static let pages = [
        Endpoint.page(
            "/worklist", name: "worklist", permission: .roles(performing),
            summary: "The caller's laboratory or radiology worklist.", problems: [404, 410]
        ) { try await OrderHandler($0).worklistPage() },
        Endpoint.page(
            "/orders", name: "orders", permission: .roles([.practitioner]),
            summary: "The caller's orders and results.", problems: [404, 410]
        ) { try await OrderHandler($0).ordersPage() },
        Endpoint.page(
            "/orders/{id}", name: "order", permission: .roles(Permissions.treating),
            summary: "An order with its result.", problems: [404, 410]
        ) { try await OrderHandler($0).orderPage() }.inEmergencies,
        Endpoint.page(
            "/results/{type}/{id}", name: "result", permission: .roles(Permissions.treating),
            summary: "A result without an order.", problems: [404, 410]
        ) { try await OrderHandler($0).resultPage() }.inEmergencies,
        Endpoint.page(
            "/escalations", name: "escalations", permission: .roles(staff),
            summary: "Critical results escalated to the caller.", problems: [404, 410]
        ) { try await OrderHandler($0).escalationsPage() },
        Endpoint.page(
            OldResults.path, name: "oldResults",
            permission: .roles([.practitioner, .privacyOfficer]),
            summary: "Critical results that arrived long after their date.", problems: [404, 410]
        ) { try await OrderHandler($0).oldResultsPage() },
    ]

    private static let forms: [Endpoint] = [
        [
            Endpoint(
                .get, "/new-order/{id}", name: "orderTest", permission: .roles([.practitioner]),
                traits: [.onRecords, .page],
                documentation: APIOperation(
                    summary: "Redirects to the chart, with its panel open.", answers: [(303, [])],
                    problems: [404, 409, 410], form: .page)
            ) { try await OrderHandler($0).orderForm() },
            Endpoint.post(
                "/new-order/{id}", name: "orderTestSubmit", permission: .roles([.practitioner]),
                summary: "Order a test or an image."
            ) { try await OrderHandler($0).orderForm() },
        ].translated.inEmergencies,
        Endpoint.form(
            "/orders/{id}/result", name: "enterResult", permission: .roles(performing),
            summary: "Enter the result of an order."
        ) { try await OrderHandler($0).resultForm() }.inEmergencies,
        Endpoint.form(
            "/orders/{id}/cancel", name: "cancelOrder", permission: .roles([.practitioner]),
            summary: "Cancel an order."
        ) { try await OrderHandler($0).cancelForm() }.inEmergencies,
        [
            Endpoint.post(
                "/orders/{id}/acknowledge", name: "acknowledgeResult",
                permission: .roles(acknowledging), summary: "Acknowledge the result of an order."
            ) { try await OrderHandler($0).acknowledge() },
            Endpoint.post(
                "/results/{type}/{id}/acknowledge", name: "acknowledgeResultWithoutOrder",
                permission: .roles([.practitioner]),
                summary: "Acknowledge a critical result that has no order."
            ) { try await OrderHandler($0).acknowledgeWithoutOrder() },
            Endpoint.post(
                "/old-results/acknowledge", name: "acknowledgeOldResults",
                permission: .roles([.practitioner]),
                summary: "Acknowledge a page of critical results with an old date."
            ) { try await OrderHandler($0).acknowledgeOldResults() },
        ],
    ].flatMap { $0 }

    private static let hooks = APISchema.standard("CDS Hooks 2.0", "https://cds-hooks.hl7.org/2.0/")
    private static let cards = APISchema.object([("cards", APISchema.list(hooks))])

    private static let decisionSupport = [
        Endpoint(
            .get, "/cds-services", name: "cdsServices", permission: .open, traits: [.anyOrigin],
            documentation: .one(
                "CDS Hooks 2.0 discovery.", APIOperation.json,
                APISchema.object([("services", APISchema.list(hooks))]))
        ) {
            try $0.requireNoQuery()
            return OrderHandler.cdsServices()
        },
        Endpoint(
            .post, "/cds-services/{id}", name: "cdsService",
            permission: .roles(Permissions.treating), traits: [.onRecords, .forApplications],
            documentation: APIOperation(
                summary: "Call a CDS Hooks service: repeat-orders, for the order-sign hook.",
                body: [(APIOperation.json, hooks)],
                answers: [(200, [(APIOperation.json, cards)])],
                problems: [404, 412, 413, 415])
        ) { try await OrderHandler($0).cdsService() },
    ]
}
