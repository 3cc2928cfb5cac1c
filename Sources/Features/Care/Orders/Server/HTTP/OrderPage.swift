import CairnKit

/// GET /orders/{id}: an order, its result and who acknowledged it, at either member.
extension OrderHandler {
    /// The versions of an order that are searched for acknowledgements.
    private static let versionsMax = 100

    func orderPage() async throws -> Response {
        try requireNoQuery()
        let result = try await result(ofOrder: call.argument(0))
        let order = result.order
        let heading = try await heading(of: order)
        let acknowledgements = try await acknowledgements(of: order)
        let mayAcknowledge = try await mayAcknowledge(order)
        let mayEnter = try department(for: order) != nil && result.takesEntry
        let mayCancel = caller.holds(.practitioner) && result.isCancellable
        let source = source(of: result)
        let awaited =
            order.isOpen && order.acknowledgements.isEmpty
            ? "No result yet, or none that is shared with you." : "No result is shared with you."
        let isPending = !result.unacknowledged.isEmpty
        let patient = try await patient(order.patientID)
        return await page(title: order.title) { html in
            heading(&html)
            offlineWarnings(result, &html)
            if result.unacknowledged.contains(where: \.isCritical) {
                html.criticalAlert(mayAcknowledge ? nil : "Telephone the requester.")
            }
            html.element("section", [("class", "part result"), ("id", "result")]) { html in
                html.element("h2", result.heading)
                html.paragraph(source ?? awaited, style: "quiet")
                html.parts(result.parts, label: self.catalogue.label)
                if result.missingValues > 0 {
                    html.paragraph(
                        "Incomplete: \(result.missingValues) of the report's values are not here. "
                            + "Reload this page in a moment.", style: "alert")
                }
                if isPending, mayAcknowledge {
                    html.postButton(
                        "Acknowledge", action: order.path + "/acknowledge",
                        values: ["seen": result.fingerprint], isPrimary: true)
                }
            }
            if !acknowledgements.isEmpty || isPending && !mayAcknowledge {
                html.acknowledgements(acknowledgements, isPending: isPending)
            }
            html.element("p", [("class", "buttons")]) { html in
                if mayEnter {
                    let label = result.parts.isEmpty ? "Enter result" : "Update result"
                    html.linkButton(label, order.path + "/result", isPrimary: true)
                }
                if patient != nil, let id = order.patientID {
                    let report = result.parts.first(where: \.isReport) ?? result.parts.first
                    let record = (report?.stored ?? order.stored).row.reference
                    html.linkButton("Open in the patient's record", "/patients/\(id)#\(record)")
                }
                if mayCancel { html.linkButton("Cancel order", order.path + "/cancel") }
            }
            if let patient { Self.specimenLabel(order, patient, &html) }
        }
    }

    private func offlineWarnings(_ result: OrderResult, _ html: inout HTML) {
        let order = result.order
        if records.state.pending.contains(record: order.stored.row.record) {
            html.paragraph(
                "Not sent beyond this site: other members and outside systems get this "
                    + "version of the order once the connection is back. If they need it "
                    + "urgently, telephone them.",
                style: "alert")
        }
        if result.parts.contains(where: {
            records.state.pending.contains(record: $0.stored.row.record)
        }), order.stored.sidecar.origin != nil {
            html.paragraph(
                "Result not sent: the requester gets it once the connection is back. If it "
                    + "is urgent, telephone them.", style: "alert")
        }
    }

    private static func specimenLabel(_ order: Order, _ patient: JSONView, _ html: inout HTML) {
        guard order.isOpen, order.departments.contains(.laboratory) else { return }
        let id = "\(order.stored.row.record)"
        html.adhesiveLabel(
            [
                label(patient),
                patient.items("identifier").first { $0["type"]?.hasCode(["MR"]) == true }?["value"]?
                    .string, order.title, "Order \(id.suffix(8))",
                "Taken: ____________ by: ______",
            ], code: id)
    }

    /// The facts of an order.
    func heading(of order: Order) async throws -> PageSection {
        let hasPatient = try await patient(order.patientID) != nil
        let notes = order.resource.items("note").compactMap { $0["text"]?.filled }
        let reasons = order.resource.items("reasonCode").compactMap(\.concept)
        let facts = [
            ("Status", Order.words(status: order.status)), ("Priority", order.priority.title),
            ("Requester", try await requesterLabel(of: order)),
            ("Performer", try performerLabel(of: order)),
            ("Indication", reasons.joined(separator: "; ")),
            ("Notes", notes.joined(separator: "\n")),
        ]
        return { html in
            html.styleSheet("orders.css")
            if !hasPatient { html.paragraph("Patient not available", style: "lead") }
            html.element("dl", [("class", "facts order-facts")]) { html in
                html.element("dt", "Ordered")
                html.element("dd") { $0.time(ms: order.orderedMs) }
                for (name, text) in facts where !text.isEmpty {
                    html.element("dt", name)
                    html.element("dd", [("class", "typed")], text)
                }
            }
        }
    }

    /// "Reported 5 minutes ago by Agata Wilk, Hospital."
    private func source(of result: OrderResult) -> String? {
        guard let part = result.reports.first ?? result.parts.first else { return nil }
        let issued = part.resource["issued"]?.string.flatMap { FHIRTime.range($0)?.lowMs }
        let names = [
            part.resource.reference("performer")?.display,
            name(ofMember: part.stored.sidecar.origin?.custodian),
        ]
        return "Reported \(age(issued ?? part.stored.row.lastUpdatedMs)) by "
            + names.compactMap { $0 }.joined(separator: ", ") + "."
    }

    /// Who acknowledged, and when: the signed author and time of each version that added an
    /// acknowledgement. What the extension itself says, anybody could have written.
    private func acknowledgements(of order: Order) async throws -> [(name: String, atMs: Int64)] {
        guard !order.acknowledgements.isEmpty else { return [] }
        let history = try await reader.history(
            type: "ServiceRequest", id: order.id, count: OrderHandler.versionsMax, before: nil)
        var all = [(name: String, atMs: Int64)]()
        var known = Set<String>()
        for stored in history.versions.reversed().compactMap(\.stored) {
            let version = try Order(stored, catalogue)
            defer { known = version.acknowledged }
            guard !version.acknowledged.isSubset(of: known) else { continue }
            let author = stored.sidecar.author
            let by = version.acknowledgements.last?.items("extension")
                .compactMap { $0.reference("valueReference") }
                .first { $0.identifier?.value == "\(author)" }
            let name = try await name(ofPerson: author) ?? by?.display ?? "person \(author)"
            all.append(
                ("\(name), \(self.name(ofMember: order.custodian))", stored.row.lastUpdatedMs))
        }
        return all
    }
}

extension HTML {
    mutating func acknowledgements(
        _ all: [(name: String, atMs: Int64)], isPending: Bool
    ) {
        section("Acknowledgement", id: "acknowledgement") { html in
            html.element("ul", [("class", "order-notes")]) { html in
                for one in all {
                    html.element("li") { html in
                        html.text("Acknowledged by \(one.name), ")
                        html.time(ms: one.atMs)
                    }
                }
                guard isPending else { return }
                html.element(
                    "li",
                    all.isEmpty
                        ? "Not yet acknowledged."
                        : "The result has changed since, and needs another acknowledgement.")
            }
        }
    }
}

extension OrderResult {
    /// Whether a result may still be entered or updated.
    var takesEntry: Bool { order.status == "active" && !isFinal || hasLostResult }
    /// Whether the result that completed the order was withdrawn, or moved to another patient.
    var hasLostResult: Bool {
        order.status == "completed" && !order.acknowledgements.isEmpty
            && parts.allSatisfy(\.isWithdrawn)
    }
    var isCancellable: Bool {
        order.custodian == nil && order.isOpen && parts.allSatisfy(\.isWithdrawn)
    }

    fileprivate var heading: String {
        if parts.isEmpty { return "Result" }
        if parts.allSatisfy(\.isWithdrawn) { return "Withdrawn result" }
        return isFinal ? "Final result" : "Preliminary result"
    }
}
