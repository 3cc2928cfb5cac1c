import CairnKit

/// The work of the laboratory and of radiology.
extension OrderHandler {
    /// Lines of one list. The most pressing come first, and the rest move up.
    static let linesMax = 200
    /// Index rows from which one list is chosen.
    private static let candidatesMax = 5_000
    /// Of the list of what was reported.
    private static let reportedMax = 20
    private static let reportedDays = 7

    /// GET /worklist
    func worklistPage() async throws -> Response {
        try requireNoQuery()
        return await page(title: "Worklist", try await worklists(withReported: true))
    }

    /// Critical results that nobody has acknowledged, then each of the caller's departments.
    func worklists(withReported: Bool) async throws -> PageSection {
        let critical = try await unacknowledgedCritical()
        var lists = [(Department, [WorkItem])]()
        for department in departments { lists.append((department, try await waiting(department))) }
        let reported = withReported ? try await reported() : nil
        let withheld = withheld
        return { html in
            withheld(&html)
            if !critical.isEmpty {
                html.section("Critical results not yet acknowledged", id: "critical-results") {
                    $0.paragraph("Telephone the requester.", style: "quiet")
                    $0.limitedList(critical, empty: "")
                }
            }
            for (department, items) in lists {
                html.section("\(department.title) worklist", id: department.rawValue) {
                    $0.limitedList(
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
        return { html in
            guard let problem else { return }
            html.paragraph(
                "Orders and results from other members may be missing. "
                    + ConsolePage.sentence(problem), style: "alert part")
        }
    }

    /// Opens candidates in turn, until `limit` of them gave a line.
    func lines(
        _ found: [FoundRecord], limit: Int = OrderHandler.linesMax,
        _ line: (Order) async throws -> WorkItem?
    ) async throws -> [WorkItem] {
        var items = [WorkItem]()
        for one in found where items.count < limit {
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

    /// Orders that may be a department's, chosen from the index so that few others are opened.
    private func candidates(
        _ departments: [Department], _ clauses: [IndexClause], sort: IndexSort = .creation
    ) throws -> [FoundRecord] {
        let theirs = IndexClause.any(
            IndexClause.marks(of: departments, catalogue) + [.missing(parameter: "category", true)])
        return try reader.find(
            "ServiceRequest", clauses + [theirs], sort: sort, limit: OrderHandler.candidatesMax
        ).filter { try $0.data.share == nil || reader.orders.isAddressedHere(copy: $0) }
    }

    private func waiting(_ department: Department) async throws -> [WorkItem] {
        let open = IndexClause.waiting
        let pressing = Priority.allCases.dropLast().map {
            IndexClause.codes("priority", [$0.rawValue])
        }
        let found = try (pressing + [.not(.any(pressing))]).flatMap { priority in
            try candidates([department], open + [priority]).sorted {
                $0.data.dataMs < $1.data.dataMs
            }
        }
        let begun = Set(
            try candidates([department], open + [.hasResult(.isReported)]).map(\.row.fhirID))
        return try await lines(found) { order in
            guard order.departments.contains(department), try reader.orders.isPerformedHere(order)
            else {
                return nil
            }
            var states = order.priority == .routine ? [] : [order.priority.title]
            if begun.contains(order.id) {
                let result = try await reader.orders.result(of: order)
                guard !result.isFinal else { return nil }
                if !result.parts.allSatisfy(\.isWithdrawn) { states.append("Preliminary") }
            }
            return WorkItem(
                order.title, path: order.path + "/result",
                detail: try await detail(order, age(order.orderedMs)),
                badge: states.isEmpty ? nil : states.joined(separator: " · "),
                isUrgent: order.priority != .routine)
        }
    }

    private func unacknowledgedCritical() async throws -> [WorkItem] {
        let pending = try await notices.tracker.pending().filter {
            try $0.criticalMs != nil && reader.mayRead($0.order)
        }
        return try await lines(pending.map(\.order)) { order in
            guard try department(for: order) != nil,
                let part = try await reader.orders.result(of: order).unacknowledged.first(
                    where: \.isCritical)
            else { return nil }
            return WorkItem(
                order.title, path: order.path,
                detail: try await detail(order, "reported \(age(part.stored.row.lastUpdatedMs))"),
                badge: "Critical", isUrgent: true)
        }
    }

    private func reported() async throws -> [WorkItem] {
        let recent = DateMatch.within(days: OrderHandler.reportedDays, of: reader.access.clock())
        let reports = try reader.find(
            "DiagnosticReport",
            [
                .status(ResultPart.finalStatuses), .date(parameter: "issued", anyOf: [recent]),
                CopyMark.absent,
            ], sort: .lastUpdatedDescending, limit: OrderHandler.linesMax)
        let ids = try reader.records.index.orderIDs(of: reports)
        let found = try candidates(departments, [.fhirId(anyOf: ids)], sort: .lastUpdatedDescending)
        return try await lines(found, limit: OrderHandler.reportedMax) { order in
            guard try department(for: order) != nil else { return nil }
            let isPending = try await !reader.orders.result(of: order).unacknowledged.isEmpty
            return WorkItem(
                order.title, path: order.path, detail: try await detail(order, nil),
                badge: isPending ? "Not yet acknowledged" : "Acknowledged")
        }
    }

    private func detail(_ order: Order, _ time: String?) async throws -> String {
        let parts = try await [patientLabel(of: order), requesterLabel(of: order), time]
        return parts.compactMap { $0 }.joined(separator: " · ")
    }
}

extension HTML {
    /// A list that says when it is cut off.
    mutating func limitedList(_ items: [WorkItem], empty: String) {
        worklist(items, empty: empty)
        guard items.count >= OrderHandler.linesMax else { return }
        paragraph("Only the first \(items.count) are shown.", style: "quiet")
    }
}
