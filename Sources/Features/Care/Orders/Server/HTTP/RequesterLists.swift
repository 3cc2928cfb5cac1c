import CairnKit

/// What requesters, and those above them, see of orders.
extension OrderHandler {
    /// Of the list of closed orders.
    private static let closedMax = 20

    /// The caller's results to acknowledge, critical ones first.
    func awaiting() async throws -> [WorkItem] {
        let pending = try await notices.awaiting(reader)
        let others = Set(pending.filter { $0.requester != caller.person }.map(\.order.row.record))
        return try await lines(pending.map(\.order)) { order in
            let result = try await reader.orders.result(of: order)
            let parts = result.unacknowledged
            guard
                let newest = parts.max(by: {
                    $0.stored.row.lastUpdatedMs < $1.stored.row.lastUpdatedMs
                })
            else { return nil }
            let isCritical = parts.contains(where: \.isCritical)
            let isAbnormal = parts.contains { $0.flag != nil && $0.flag != .normal }
            let states = [
                isCritical ? "Critical" : isAbnormal ? "Abnormal" : nil,
                parts.allSatisfy(\.isWithdrawn)
                    ? "Withdrawn" : result.isFinal ? nil : "Preliminary",
            ].compactMap { $0 }
            var detail = [
                try await patientLabel(of: order),
                name(ofMember: newest.stored.sidecar.origin?.custodian),
                age(newest.stored.row.lastUpdatedMs),
            ]
            if others.contains(order.stored.row.record) {
                detail.append("ordered by \(try await requesterLabel(of: order))")
            }
            return WorkItem(
                order.title, path: order.path, detail: detail.joined(separator: " · "),
                badge: states.isEmpty ? nil : states.joined(separator: " · "), isUrgent: isCritical)
        }
    }

    func awaitingSection(_ items: [WorkItem]) -> PageSection {
        let withheld = withheld
        return { html in
            html.section("Results to acknowledge", id: "results") { html in
                withheld(&html)
                html.limitedList(
                    items, empty: "No results are waiting. Those of your orders appear here.")
            }
        }
    }

    /// Critical results that reached the caller because their requester has left them. They name
    /// the patient only to somebody who may read the order.
    func escalations() async throws -> [WorkItem] {
        var items = [WorkItem]()
        let all = try await notices.escalations(to: caller, atMs: reader.access.clock())
        for result in all.prefix(OrderHandler.linesMax).map(\.result) {
            guard let person = result.requester else { continue }
            let since = age(Int64(clamping: result.criticalMs ?? 0))
            var detail = "Ordered by \(try await name(ofPerson: person) ?? "person \(person)")"
            detail += " · reported \(since)"
            var order: Order?
            if caller.roles.contains(where: Permissions.treating.contains),
                try reader.mayRead(result.order)
            {
                order = try await reader.opened(all: [result.order]).first.map {
                    try Order($0, catalogue)
                }
            }
            if let order { detail = "\(try await patientLabel(of: order)) · \(detail)" }
            items.append(
                WorkItem(
                    order?.title ?? "Critical result", path: order?.path, detail: detail,
                    badge: "Not acknowledged", isUrgent: true))
        }
        return try await items
            + lines(of: node.alarms.escalated(to: caller, atMs: reader.access.clock()))
    }

    static func escalationList(_ items: [WorkItem], _ html: inout HTML) {
        if !items.isEmpty {
            html.paragraph("Reach the doctor, or whoever covers for them, now.", style: "quiet")
        }
        let minutes = Duration.milliseconds(ResultNotices.escalationMs).wholeMinutes
        html.limitedList(
            items,
            empty: "Nothing is escalated to you. A critical result appears here when its requester "
                + "has not acknowledged it within \(minutes) minutes.")
    }

    /// GET /escalations
    func escalationsPage() async throws -> Response {
        try requireNoQuery()
        let items = try await escalations()
        return await page(title: "Escalated critical results") { html in
            html.element("div", [("class", "part")]) { Self.escalationList(items, &$0) }
        }
    }

    /// GET /orders: the caller's own orders.
    func ordersPage() async throws -> Response {
        try requireNoQuery()
        let named = try reader.records.resources("Practitioner", ofPerson: caller.person)
            .map { ("requester", $0.reference) }
        let criteria =
            named + [("requester:identifier", "\(Records.personSystem)|\(caller.person)")]
        let own = IndexClause.any(
            try criteria.map {
                .allOf(try SearchQuery(type: "ServiceRequest", parameters: [$0]).indexQuery.clauses)
            })
        let pending = Set(try await notices.awaiting(reader).map(\.order.row.record))
        func list(_ statuses: [String], limit: Int) async throws -> [WorkItem] {
            let found = try reader.find(
                "ServiceRequest", [own, .status(statuses), CopyMark.absent],
                sort: .lastUpdatedDescending, limit: OrderHandler.linesMax + pending.count)
            return try await lines(found.filter { !pending.contains($0.row.record) }, limit: limit)
            {
                try line($0, try await patientLabel(of: $0))
            }
        }
        let awaiting = awaitingSection(try await awaiting())
        let open = try await list(Order.openStatuses, limit: OrderHandler.linesMax)
        let closed = try await list(["completed", "revoked"], limit: OrderHandler.closedMax)
        return await page(title: "Orders") { html in
            awaiting(&html)
            html.section("Open orders", id: "open") {
                $0.limitedList(open, empty: "No open orders. Order from a patient's page.")
            }
            html.section(
                "Recently closed", id: "closed", listing: closed,
                empty: "Completed and cancelled orders appear here.")
        }
    }

    /// A patient's open orders, from every member.
    func openOrders(ofPatient id: String) async throws -> [WorkItem] {
        let query = try SearchQuery(
            type: "ServiceRequest",
            parameters: [
                ("patient", "Patient/\(id)"), ("status", Order.openStatuses.joined(separator: ",")),
            ])
        let found = try await reader.list(matching: query).sorted {
            $0.data.dataMs > $1.data.dataMs
        }
        return try await lines(found, limit: OrderHandler.closedMax) {
            try line($0, try await requesterLabel(of: $0))
        }
    }

    private func line(_ order: Order, _ who: String) throws -> WorkItem? {
        guard order.isActionable, !order.departments.isEmpty else { return nil }
        let isPressing = order.status == "active" && order.priority != .routine
        let state = order.status == "active" ? nil : Order.words(status: order.status)
        return WorkItem(
            order.title, path: order.path,
            detail: localized(
                "\(who) · to \(try performerLabel(of: order)) · \(age(order.orderedMs))"),
            badge: isPressing ? translatedTerm(order.priority.title) : state, isUrgent: isPressing)
    }
}
