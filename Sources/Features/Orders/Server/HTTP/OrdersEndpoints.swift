import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension OrdersFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = pages + forms + decisionSupport

    private static let pages = [
        page("/worklist", "worklist", performing, "The caller's laboratory or radiology worklist.")
        {
            context, call in
            let lists = try await context.worklists(withReported: true)
            return await context.handlers.page(call, title: "Worklist", lists)
        },
        page("/orders", "orders", [.practitioner], "The caller's orders and results.") {
            context, call in
            let lists = try await context.ownOrders()
            return await context.handlers.page(call, title: "Orders", lists)
        },
        page("/orders/{id}", "order", Permissions.treating, "An order with its result.") {
            try await $0.orderPage($1)
        },
        page("/escalations", "escalations", staff, "Critical results escalated to the caller.") {
            context, call in
            let items = try await context.escalations()
            return await context.handlers.page(call, title: "Escalated critical results") { html in
                html.element("div", [("class", "part")]) { OrderContext.escalationList(items, &$0) }
            }
        },
    ]

    private static let forms: [Endpoint] = [
        Endpoint.form(
            "/new-order/{id}", name: "orderTest", permission: .roles([.practitioner]),
            summary: "Order a test or an image."
        ) { try await OrderContext($0, $1).orderForm($1) },
        Endpoint.form(
            "/orders/{id}/result", name: "enterResult", permission: .roles(performing),
            summary: "Enter the result of an order."
        ) { try await OrderContext($0, $1).resultForm($1) },
        Endpoint.form(
            "/orders/{id}/cancel", name: "cancelOrder", permission: .roles([.practitioner]),
            summary: "Cancel an order."
        ) { try await OrderContext($0, $1).cancelForm($1) },
        [
            Endpoint.post(
                "/orders/{id}/acknowledge", name: "acknowledgeResult",
                permission: .roles(acknowledging), summary: "Acknowledge the result of an order."
            ) { try await OrderContext($0, $1).acknowledge($1) }
        ],
    ].flatMap { $0 }

    private static let decisionSupport = [
        Endpoint(
            .get, "/cds-services", name: "cdsServices", permission: .open, traits: [.anyOrigin],
            documentation: .one("CDS Hooks 2.0 discovery.", APIOperation.json, APISchema.any)
        ) { try $0.cdsServices($1) },
        Endpoint(
            .post, "/cds-services/{id}", name: "cdsService",
            permission: .roles(Permissions.treating), traits: [.onRecords, .forApplications],
            documentation: APIOperation(
                summary: "Call a CDS Hooks service: repeat-orders, for the order-sign hook.",
                body: [(APIOperation.json, APISchema.any)],
                answers: [(200, [(APIOperation.json, APISchema.any)])],
                problems: [404, 412, 413, 415])
        ) { try await $0.cdsService($1) },
    ]

    private static func page(
        _ pattern: String, _ name: String, _ roles: Set<Role>, _ summary: String,
        handler: @escaping @Sendable (OrderContext, Call) async throws -> Response
    ) -> Endpoint {
        Endpoint(
            .get, pattern, name: name, permission: .roles(roles), traits: [.page, .onRecords],
            documentation: .page(summary, problems: [404, 410])
        ) { handlers, call in
            try handlers.requireNoQuery(call)
            return try await handler(try OrderContext(handlers, call), call)
        }
    }
}
