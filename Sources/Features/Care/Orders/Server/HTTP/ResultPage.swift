import CairnKit

/// Critical results that have no order at this member.
extension OrderHandler {
    /// GET /results/{type}/{id}
    func resultPage() async throws -> Response {
        let (part, order) = try await namedResult()
        let (set, others) = try await vitalSet(of: part)
        let values = try await reader.orders.values(part.valueIDs, of: part) + others
        let isAlarm = set?.pending.contains { $0.row.record == part.stored.row.record } == true
        let score = try set?.score(for: reader)
        let seen = Self.seen([part] + others)
        let entries = try await node.criticalResults.acknowledgements
            .all(withKey: "\(part.stored.row.record)").map(\.value)
        var all = [(name: String, atMs: Int64)]()
        for entry in entries {
            guard let person = Identifier(hex: entry.person) else { continue }
            all.append((try await name(ofPerson: person) ?? "person \(person)", entry.atMs))
        }
        let isPending =
            isAlarm
            || order == nil && (part.isCritical || !entries.isEmpty)
                && !entries.contains { $0.version == part.key }
        let isDoctor = caller.holds(.practitioner)
        let label = catalogue.label
        let source = [
            part.resource.clinicalDate.map { Local.date($0.text) },
            name(ofMember: part.stored.sidecar.origin?.custodian), Order.words(status: part.status),
            Self.measurer(of: part.resource),
        ]
        return await page(title: part.title) { html in
            html.styleSheet("orders.css")
            if isPending, part.isCritical || isAlarm {
                html.criticalAlert(isDoctor ? nil : "Tell a doctor now.")
            }
            html.element("section", [("class", "part result"), ("id", "result")]) { html in
                html.paragraph(source.compactMap { $0 }.joined(separator: " · "), style: "quiet")
                html.parts([part] + values, label: label)
                if let score {
                    html.paragraph("\(score). Not clinically validated.", style: "quiet")
                }
                if isPending, isDoctor {
                    html.postButton(
                        "Acknowledge", action: part.path + "/acknowledge",
                        values: ["seen": seen], isPrimary: true)
                }
            }
            if !all.isEmpty { html.acknowledgements(all, isPending: isPending) }
            if let order { html.buttonRow("Open the order", order.path) }
        }
    }

    /// POST /results/{type}/{id}/acknowledge
    func acknowledgeWithoutOrder() async throws -> Response {
        let values = try await FormValues(call)
        let (part, order) = try await namedResult()
        let isDue =
            try part.isCritical
            || node.criticalResults.acknowledgements.hasAnyVersion(of: part.stored.row)
        let (set, others) = try await vitalSet(of: part)
        let isAlarm = set?.pending.isEmpty == false
        guard values["seen"] == Self.seen([part] + others), isAlarm || order == nil && isDue else {
            throw NodeError(
                .conflict, "this result has changed, has an order, or is not critical",
                hint: "reload the page and review it")
        }
        for part in [part] + others { try await storeAcknowledgement(of: part) }
        return try await acknowledged(part.stored.row, at: part.path)
    }

    func storeAcknowledgement(of part: ResultPart) async throws {
        let new = ResultAcknowledgement(
            record: "\(part.stored.row.record)", version: part.key, person: "\(caller.person)",
            atMs: nowMs)
        try await node.criticalResults.acknowledgements.update(part.key) { $0 == nil ? new : nil }
    }

    /// The set that a vital sign belongs to, and its other values that the caller may read.
    private func vitalSet(of part: ResultPart) async throws -> (VitalSet?, [ResultPart]) {
        let record = part.stored.row.record
        let set = try await node.criticalResults.vitalSets(of: part.stored.sidecar.patient)
            .first { $0.records.contains { $0.row.record == record } }
        return (set, try await readableParts(set?.records.filter { $0.row.record != record } ?? []))
    }

    /// Names a result's device, and says if the patient measured it.
    private static func measurer(of result: JSONView) -> String? {
        let device = result["device"].map { $0["display"]?.string ?? "a device" }
        let isPatients = result.items("performer").contains {
            $0["reference"]?.string?.hasPrefix("Patient/") == true
        }
        guard isPatients else { return device.map { "Measured with \($0)" } }
        return "Measured by the patient" + (device.map { " with \($0)" } ?? "")
    }

    private static func seen(_ parts: [ResultPart]) -> String {
        parts.map(\.key).joined(separator: ",")
    }

    /// The result in the path, and this member's order for it.
    private func namedResult() async throws -> (ResultPart, Order?) {
        try requireNoQuery()
        guard ResultPart.types.contains(call.argument(0)) else {
            throw NodeError(.notFound, "a result is an Observation or a DiagnosticReport")
        }
        try await updateAccess(unlessReading: call.argument(0), id: call.argument(1))
        let stored = try await reader.read(type: call.argument(0), id: call.argument(1))
        let part = try await reader.access.part(stored)
        let order = try await reader.access.order(of: part, reader)
        return (part, order?.custodian == nil ? order : nil)
    }

    /// For a doctor's home page. A failure here must not hide their own results.
    func resultsWithoutRequester() async throws -> WorkPage {
        var found: CriticalResults.Sifted = ([], true)
        var gap: WorkItem?
        do {
            found = try await node.criticalResults.withoutRequester(reader)
            if !found.isComplete { gap = WorkItem("Some results cannot be read", path: nil) }
        } catch let error as NodeError where [.damaged, .unavailable].contains(error.code) {
            let detail = ConsolePage.sentence(error.message)
            gap = WorkItem("Results could not be checked", path: nil, detail: detail)
        }
        var list = try await workPage(of: found.results, "unrequested") { found, path in
            guard let part = try await readableParts([found]).first else {
                return WorkItem("A result cannot be read", path: path)
            }
            let patient = try await patient(part.patientID).map(OrderHandler.label)
            let detail = [
                patient ?? "Patient not available", part.finding, age(found.row.lastUpdatedMs),
            ]
            return WorkItem(
                part.title, path: path, detail: detail.compactMap { $0 }.joined(separator: " · "),
                badge: part.isCritical
                    ? part.interpretation.word : part.isWithdrawn ? "Withdrawn" : "Corrected",
                isUrgent: part.isCritical)
        }
        if let gap { list.items.insert(gap, at: 0) }
        return list
    }
}
