import CairnKit

/// What requesters, and those above them, see of orders.
extension OrderHandler {
    private enum Escalated {
        case withheld(WithheldResults.Item)
        case result(PendingResult)
        case alarm(Alarm)
    }

    /// The caller's results to acknowledge, critical ones first.
    func awaiting() async throws -> WorkPage {
        let pending = try await notices.awaiting(reader)
        let others = Set(pending.filter { $0.requester != caller.person }.map(\.order.row.record))
        return try await pageOfOrders(of: pending.map(\.order), "results") { order in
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

    func awaitingSection(_ items: WorkPage) -> PageSection {
        let withheld = withheld
        return { html in
            html.section("Results to acknowledge", id: "results") { html in
                withheld(&html)
                html.worklist(
                    items, empty: "No results are waiting. Those of your orders appear here.")
            }
        }
    }

    /// Critical results that no doctor may read, then those that reached the caller because their
    /// requester has left them. These name the patient only to somebody who may read the order.
    func escalations() async throws -> WorkPage {
        let nowMs = reader.access.clock()
        let results = try await notices.escalations(to: caller, atMs: nowMs).map(\.result)
        let alarms = try await node.alarms.escalated(to: caller, atMs: nowMs)
        let withheld = try await node.withheldResults.items(for: caller, atMs: nowMs)
        let all: [Escalated] =
            withheld.map(Escalated.withheld) + results.map(Escalated.result)
            + alarms.map(Escalated.alarm)
        return try await workPage(of: all, "escalations") { escalated in
            switch escalated {
            case .withheld(let item): try await line(of: item)
            case .result(let result): try await line(escalating: result)
            case .alarm(let alarm): try await line(of: alarm)
            }
        }
    }

    private func line(escalating result: PendingResult) async throws -> WorkItem? {
        guard let person = result.requester else { return nil }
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
        return WorkItem(
            order?.title ?? "Critical result", path: order?.path, detail: detail,
            badge: "Not acknowledged", isUrgent: true)
    }

    static func escalationList(_ items: WorkPage, _ html: inout HTML) {
        if !items.isEmpty {
            html.paragraph("Reach the doctor, or whoever covers for them, now.", style: "quiet")
        }
        let minutes = Duration.milliseconds(ResultNotices.escalationMs).wholeMinutes
        html.worklist(
            items,
            empty: "Nothing is escalated to you. A critical result appears here when its requester "
                + "has not acknowledged it within \(minutes) minutes.")
    }

    /// GET /escalations
    func escalationsPage() async throws -> Response {
        try requireOnlyPages()
        let items = try await escalations()
        return await page(title: "Escalated critical results") { html in
            html.element("div", [("class", "part")]) { Self.escalationList(items, &$0) }
        }
    }

    /// GET /orders: the caller's own orders.
    func ordersPage() async throws -> Response {
        try requireOnlyPages()
        let named = try reader.records.resources("Practitioner", ofPerson: caller.person)
            .map { ("requester", $0.reference) }
        let criteria =
            named + [("requester:identifier", "\(Records.personSystem)|\(caller.person)")]
        let own = IndexClause.any(
            try criteria.map {
                .allOf(try SearchQuery(type: "ServiceRequest", parameters: [$0]).indexQuery.clauses)
            })
        let pending = Set(try await notices.awaiting(reader).map(\.order.row.record))
        func find(_ clauses: [IndexClause], limit: Int) throws -> [FoundRecord] {
            try reader.find(
                "ServiceRequest", [own, CopyMark.absent] + clauses, sort: .lastUpdatedDescending,
                limit: limit
            ).filter { !pending.contains($0.row.record) }
        }
        func line(_ order: Order) async throws -> WorkItem? {
            try self.line(order, try await patientLabel(of: order))
        }
        let tests = Set(try await notices.tracker.openOrders.entries().map(\.found.row.record))
        let awaiting = awaitingSection(try await awaiting())
        let unclosed = try find([.status(Order.openStatuses)], limit: .max)
        let open = try await pageOfOrders(
            of: unclosed.filter { tests.contains($0.row.record) }, "open", line)
        let closed = try await pageOfClosedOrders("closed", line: line) { count in
            let clauses: [IndexClause] = [
                .status(["completed", "revoked"]), .mayBe(for: Department.allCases, catalogue),
            ]
            return Array(try find(clauses, limit: count + pending.count).prefix(count))
        }
        return await page(title: "Orders") { html in
            awaiting(&html)
            html.section("Open orders", id: "open") {
                $0.worklist(open, empty: "No open orders. Order from a patient's page.")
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
        return try await lines(found) {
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
