import CairnKit

/// The work of the laboratory and of radiology.
extension OrderHandler {
    /// The rows of a page of closed work, which stands below the open work.
    private static let closedMax = 20
    private static let reportedDays = 7

    /// GET /worklist
    func worklistPage() async throws -> Response {
        try requireOnlyPages()
        return await page(title: "Worklist", try await worklists(withReported: true))
    }

    /// Critical results that nobody has acknowledged, then each of the caller's departments.
    func worklists(withReported: Bool) async throws -> PageSection {
        let critical = try await unacknowledgedCritical()
        var lists = [(Department, WorkPage)]()
        for department in departments { lists.append((department, try await waiting(department))) }
        let reported = withReported ? try await reported() : nil
        let withheld = withheld
        return { html in
            withheld(&html)
            if !critical.isEmpty {
                html.section("Critical results not yet acknowledged", id: "critical-results") {
                    $0.paragraph("Telephone the requester.", style: "quiet")
                    $0.worklist(critical, empty: "")
                }
            }
            for (department, items) in lists {
                html.section("\(department.title) worklist", id: department.rawValue) {
                    $0.worklist(
                        items, empty: "No orders are waiting. New ones from any member appear here."
                    )
                }
            }
            if let reported {
                html.section(
                    "Reported", id: "reported", listing: reported,
                    empty: "No results in the last \(OrderHandler.reportedDays) days.")
            }
        }
    }

    /// Says so while other members' records cannot be read: an empty list would mislead.
    var withheld: PageSection {
        let problem = reader.withheldCopies?.message
        let isComplete = notices.tracker.isComplete
        return { html in
            if !isComplete {
                html.paragraph("Some orders or results cannot be read.", style: "alert part")
            }
            guard let problem else { return }
            html.paragraph(
                "Orders and results from other members may be missing. "
                    + ConsolePage.sentence(problem), style: "alert part")
        }
    }

    /// Opens orders, and makes their lines.
    func lines(_ found: [FoundRecord], _ line: (Order) async throws -> WorkItem?) async throws
        -> [WorkItem]
    {
        var items = [WorkItem]()
        for one in found {
            do {
                guard let stored = try await reader.opened(all: [one]).first,
                    let item = try await line(try Order(stored, catalogue))
                else { continue }
                items.append(item)
            } catch let error as NodeError {
                // One damaged record must not hide the others.
                items.append(
                    WorkItem(
                        "An order cannot be read", path: "/orders/\(one.row.fhirID)",
                        detail: ConsolePage.sentence(error.message)))
            }
        }
        return items
    }

    /// One page of a list of orders.
    func pageOfOrders(
        of found: [FoundRecord], _ list: String, _ line: (Order) async throws -> WorkItem?
    ) async throws -> WorkPage {
        try await workPage(of: found, list) { try await lines([$0], line).first }
    }

    /// The same for closed orders, as `listPage(_:size:first:)` reads them.
    func pageOfClosedOrders(
        _ list: String, line: (Order) async throws -> WorkItem?,
        first: (Int) throws -> [FoundRecord]
    ) async throws -> WorkPage {
        try await workPage(list, size: OrderHandler.closedMax, first: first) {
            try await lines([$0], line).first
        }
    }

    /// The most pressing first, then the oldest.
    private func waiting(_ department: Department) async throws -> WorkPage {
        func ids(_ clauses: [IndexClause]) throws -> Set<String> {
            Set(try reader.find("ServiceRequest", clauses, limit: .max).map(\.row.fhirID))
        }
        let unreported = try ids(IndexClause.waiting)
        let begun = try ids(IndexClause.waiting + [.hasResult(.isReported)])
        var found = [Priority: [FoundRecord]]()
        for (one, order) in try await notices.tracker.openOrders.entries()
        where unreported.contains(order.id) && order.departments.contains(department) {
            guard try reader.orders.isPerformedHere(order) else { continue }
            // An order that cannot be read gets a line that says so.
            if begun.contains(order.id),
                await FailureLog.attempt(
                    "reading a begun order's result",
                    {
                        try await reader.orders.result(of: order).isFinal
                    }) == true
            {
                continue
            }
            found[order.priority, default: []].append(one)
        }
        let sorted = Priority.allCases.flatMap { priority in
            found[priority, default: []].sorted { $0.data.dataMs < $1.data.dataMs }
        }
        return try await pageOfOrders(of: sorted, department.rawValue) { order in
            var states = order.priority == .routine ? [] : [order.priority.title]
            if begun.contains(order.id) {
                let result = try await reader.orders.result(of: order)
                if !result.parts.allSatisfy(\.isWithdrawn) { states.append("Preliminary") }
            }
            return WorkItem(
                order.title, path: order.path + "/result",
                detail: try await detail(order, age(order.orderedMs)),
                badge: states.isEmpty ? nil : states.joined(separator: " · "),
                isUrgent: order.priority != .routine)
        }
    }

    private func unacknowledgedCritical() async throws -> WorkPage {
        let pending = try await notices.tracker.pending().filter {
            try $0.criticalMs != nil && $0.isReadable(by: reader)
                && department(for: $0.content) != nil
        }
        return try await pageOfOrders(of: pending.map(\.order), "critical-results") { order in
            guard
                let part = try await reader.orders.result(of: order).unacknowledged.first(
                    where: \.isCritical)
            else { return nil }
            return WorkItem(
                order.title, path: order.path,
                detail: try await detail(order, "reported \(age(part.stored.row.lastUpdatedMs))"),
                badge: "Critical", isUrgent: true)
        }
    }

    private func reported() async throws -> WorkPage {
        func line(_ order: Order) async throws -> WorkItem? {
            guard try department(for: order) != nil else { return nil }
            let isPending = try await !reader.orders.result(of: order).unacknowledged.isEmpty
            return WorkItem(
                order.title, path: order.path, detail: try await detail(order, nil),
                badge: isPending ? "Not yet acknowledged" : "Acknowledged")
        }
        return try await pageOfClosedOrders("reported", line: line, first: reportedOrders)
    }

    /// So many of the orders that the caller's departments have reported lately, the latest first.
    private func reportedOrders(_ count: Int) throws -> [FoundRecord] {
        let index = reader.records.index
        let recent = DateMatch.within(days: OrderHandler.reportedDays, of: reader.access.clock())
        let clauses: [IndexClause] = [
            .status(ResultPart.finalStatuses), .date(parameter: "issued", anyOf: [recent]),
            CopyMark.absent,
        ]
        let theirs = IndexClause.mayBe(for: departments, catalogue)
        var orders = [FoundRecord]()
        var seen = Set<String>()
        var limit = count
        while true {
            let reports = try reader.find(
                "DiagnosticReport", clauses, sort: .lastUpdatedDescending, limit: limit)
            for id in try index.orderIDs(of: reports) where seen.insert(id).inserted {
                guard let found = try index.found(type: "ServiceRequest", fhirID: id),
                    !found.row.deleted, try index.holds([theirs], found), try reader.mayRead(found),
                    try found.data.share == nil || reader.orders.isAddressedHere(copy: found)
                else { continue }
                orders.append(found)
                if orders.count == count { return orders }
            }
            if reports.count < limit { return orders }
            limit *= 4
        }
    }

    private func detail(_ order: Order, _ time: String?) async throws -> String {
        let parts = try await [patientLabel(of: order), requesterLabel(of: order), time]
        return parts.compactMap { $0 }.joined(separator: " · ")
    }
}
