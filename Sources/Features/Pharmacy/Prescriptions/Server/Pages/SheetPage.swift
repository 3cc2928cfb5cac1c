import CairnKit
import PrescriptionsContract

/// The page that prints the prescriptions of a visit together.
extension PrescriptionHandler {
    /// GET /prescriptions/{id}/sheet
    func sheetPage() async throws -> Response {
        try requireNoQuery()
        let named = try await record(named: try call.resourceID(0))
        guard let source = try await issuer.source(named.row.record) else {
            throw MedicationOrder.unfit("is not for a Patient", "set its subject to a Patient")
        }
        let (medicines, leftOff) = try await sortOut(companions(of: source))
        let sheet = try await PrescriptionSheet(
            for: issuer.patient(of: source), isOwn: true, self)
        return await page(title: localized("Prescriptions")) { html in
            html.styleSheet("prescriptions.css")
            html.section(localized("Not printed"), id: "not-printed", listing: leftOff)
            // It says so whether or not there are any, since they must leave no trace.
            html.paragraph(
                localized("Prescriptions that you may not read, if there are any, are left out."),
                style: reader.mayLack("MedicationRequest") ? "alert" : "quiet")
            if PrescriptionSheet.sheets(of: medicines).count > 1 {
                html.paragraph(
                    localized(
                        "Each prescriber has a separate sheet, and so have sensitive medicines."),
                    style: "lead")
            }
            guard !medicines.isEmpty else { return }
            html.element("div", [("class", "buttons")]) { $0.printButton(localized("Print")) }
            sheet.write(medicines, to: &html)
        }
    }

    /// The prescriptions of the same visit that the caller may read, with the source itself.
    /// Without a visit, those of the same day that have none either.
    func companions(of source: Issuer.Source) throws -> [FoundRecord] {
        let visit = source.order.json.reference("encounter")?.id(ofType: "Encounter")
        let inVisit = visit.map { id in
            IndexClause.reference(
                parameter: "encounter", anyOf: [ReferenceMatch(type: "Encounter", id: id)])
        }
        let clauses: [IndexClause] = [
            .subject(anyOf: try issuer.subjects(of: source.found)), CopyMark.absent,
            inVisit ?? IndexClause.missing(parameter: "encounter", true),
        ]
        let day = Local.day(bound: source.found.data.dataMs)
        let all = try reader.find("MedicationRequest", clauses, limit: .max).filter {
            visit != nil || Local.day(bound: $0.data.dataMs) == day
        }
        return all.contains { $0.row.record == source.found.row.record } ? all : [source.found]
    }

    private func sortOut(_ found: [FoundRecord]) async throws
        -> (medicines: [PrescriptionSheet.Medicine], leftOff: [WorkItem])
    {
        var medicines = [PrescriptionSheet.Medicine]()
        var leftOff = [WorkItem]()
        for (stored, _) in try await open(found) {
            let order = try MedicationOrder(try stored.served())
            var path: String? = "/prescriptions/\(stored.row.fhirID)"
            var reason = localized("It has no quantity to dispense.")
            if order.quantity == nil {
                path = nil
            } else {
                do {
                    let own = try await prescription(stored, rechecks: true)
                    guard let obstacle = try obstacle(toPrinting: own) else {
                        let named = try await records.medicine(of: stored)?.classes.codes ?? []
                        let classes = Set(own.source.found.data.sensitivity.codes + named).sorted()
                        medicines.append(
                            PrescriptionSheet.Medicine(
                                view: own.view, token: own.source.token.text, stored: stored,
                                classes: classes))
                        continue
                    }
                    reason = obstacle
                } catch let error as NodeError
                    where [.conflict, .unprocessable].contains(error.code)
                {
                    reason = error.sentences
                }
            }
            let referred = try await reader.forPeople().medicine(of: stored)
            leftOff.append(
                WorkItem(
                    order.medicine ?? referred ?? localized("Medicine"), path: path, detail: reason)
            )
        }
        return (medicines, leftOff)
    }

    /// Why a prescription may not go on paper; `nil` if it may. A pharmacy outside the network
    /// would learn of none of these.
    func obstacle(toPrinting own: Own) throws -> String? {
        guard !own.view.status.isOver else { return own.view.state }
        if own.isWaiting { return Self.offline }
        if own.open != nil { return localized("A severe alert is open.") }
        guard own.view.isValid else { return own.view.state }
        return try issuer.isReportedStopped(own.source)
            ? localized("Another member reports that the medicine was stopped.") : nil
    }
}
