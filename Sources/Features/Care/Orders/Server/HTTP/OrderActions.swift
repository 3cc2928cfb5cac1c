import CairnKit

/// What is done to an order: its result is entered and acknowledged, or it is cancelled.
extension OrderHandler {
    /// GET and POST /orders/{id}/result.
    func resultForm() async throws -> Response {
        try requireNoQuery()
        let result = try await result(ofOrder: call.argument(0))
        let order = result.order
        guard let department = try department(for: order) else {
            throw NodeError(
                .forbidden, "this order is not on your worklist",
                hint: "the department to which it is addressed enters its result")
        }
        guard result.takesEntry else {
            throw NodeError(
                .conflict,
                result.isFinal ? "this order has a final result" : "this order is not active",
                hint: result.isFinal
                    ? "to correct a result, amend it in the patient's record"
                    : "ask its requester whether the test is still wanted")
        }
        let entry = ResultEntry(
            result: result, department: department, patient: try await patient(order.patientID),
            catalogue: catalogue, today: FHIRTime.date(nowMs))
        let label = order.entry?.analytes.isEmpty == false ? catalogue.label : nil
        let heading = try await heading(of: order)
        let form = Form(
            order.title, action: order.path + "/result", fields: entry.fields,
            button: "Save and send", cancel: "/worklist",
            introduction: { html in
                html.element("div", [("class", "result-entry")], heading)
                if let label { html.paragraph(label, style: "quiet") }
            })
        return try await answer(form: form) { values in
            let errors = entry.errors(in: values, nowMs: nowMs)
            guard errors.isEmpty else {
                return await page(form: form, draft: values, errors: errors)
            }
            if let page = await confirmation(of: try entry.warnings(values), form, values) {
                return page
            }
            let author = try await author()
            try await change(order, seen: values["seen"], values) { _ in
                entry.entries(values, by: author, nowMs: nowMs)
            }
            return .saved(next: order.path)
        }
    }

    /// POST /orders/{id}/acknowledge. It updates the order, which the performer has a copy of.
    func acknowledge() async throws -> Response {
        try requireNoQuery()
        let values = try await FormValues(call)
        let result = try await result(ofOrder: call.argument(0))
        let order = result.order
        guard try await mayAcknowledge(order) else {
            throw NodeError(
                .forbidden, "you may not acknowledge this result",
                hint: "its requester, or a doctor at the requester's member, acknowledges it")
        }
        guard !result.parts.isEmpty else {
            throw NodeError(.conflict, "this order has no result that you can read")
        }
        guard !result.unacknowledged.isEmpty else { return .saved(next: order.path) }
        let author = try await author()
        try await change(order, seen: values["seen"], values) { result in
            let parts =
                result.unacknowledged.map { JSONObject(["url": "result", "valueString": $0.key]) }
                + [
                    JSONObject(["url": "by", "valueReference": author]),
                    JSONObject(["url": "time", "valueInstant": Instant.format(nowMs)]),
                ]
            let added = JSONObject(["url": Order.acknowledgementURL, "extension": parts])
            let isDone = order.isOpen && result.isFinal && result.missingValues == 0
            let status = isDone ? "completed" : result.hasLostResult ? "active" : order.status
            return [order.update(status: status, "extension", added)]
        }
        return try await acknowledged(order.stored.row, at: order.path)
    }

    /// GET and POST /orders/{id}/cancel.
    func cancelForm() async throws -> Response {
        try requireNoQuery()
        let result = try await result(ofOrder: call.argument(0))
        let order = result.order
        guard result.isCancellable else {
            throw NodeError(
                .conflict, "this order cannot be cancelled",
                hint: "only an open order of this member that has no result can be")
        }
        let form = Form(
            "Cancel order: \(order.title)", action: order.path + "/cancel",
            fields: [Field("reason", "Reason", isRequired: true)], button: "Cancel the order",
            introduction: try await heading(of: order))
        return try await answer(form: form) { values in
            let note = JSONObject([
                "authorReference": try await author(), "time": Instant.format(nowMs),
                "text": "Cancelled: \(values["reason"] ?? "")",
            ])
            try await change(order, seen: result.fingerprint, values) { _ in
                [order.update(status: "revoked", "note", note)]
            }
            return .saved(next: order.path)
        }
    }

    /// Writes entries, unless the order or a result differs from what the caller saw.
    private func change(
        _ order: Order, seen: String?, _ values: FormValues,
        entries: (OrderResult) -> [JSONObject]
    ) async throws {
        try await notices.tracker.changing(order: order.id) {
            let current = try await reader.orders.result(ofOrder: order.id)
            guard current.fingerprint == seen else {
                throw NodeError(
                    .conflict, "the order or its result changed after this page was loaded",
                    hint: "reload the page and review it")
            }
            try await save(entries(current), values)
        }
    }
}

extension Order {
    /// A transaction entry that sets the status and appends an item to a repeating element.
    fileprivate func update(status: String, _ element: String, _ item: JSONObject) -> JSONObject {
        let items = resource.items(element).map { JSONObject(copying: $0) } + [item]
        let next = resource.setting(["status": status, element: items])
        return .updating(stored.row.reference, with: next, etag: stored.row.etag)
    }
}
