import CairnKit
import Prescriptions

extension EntryForm {
    /// A doctor's decision on the omitted doses of each prescription.
    static let omitted = EntryForm(
        name: "omitted", label: translatable("Omitted doses"), title: translatable("Omitted doses"),
        hint: translatable(
            """
            A decision takes these doses off the round and the inbox. If one was given after all, \
            record it on the medication round with its time. If it is still to be given, leave the \
            field empty.
            """),
        roles: CareRoles.doctors,
        next: { _ in "/care/round" },
        fields: { chart in
            let (all, hasHidden) = try await chart.omittedDoses()
            let round = EntryForm.round.path(chart.patient.id)
            chart.introduce { html in
                if hasHidden { html.paragraph(PatientRound.hiddenNotice, style: "alert") }
                if all.isEmpty {
                    html.paragraph(localized("No omitted dose is unresolved."), style: "lead")
                }
                html.buttonRow(localized("Medication round"), round)
            }
            return all.flatMap { doses -> [Field] in
                let id = doses.order.stored.row.fhirID
                return [
                    Field(
                        "decision-\(id)", localized("Decision on \(doses.text)"),
                        hint: doses.order.detail ?? ""),
                    // A dose that is omitted while the form is open needs its own decision.
                    Field("until-\(id)", "", .hidden, initial: "\(doses.timesMs.last ?? 0)"),
                ]
            }
        },
        entries: { chart, values in
            let entries = try await chart.omittedDoses().all.compactMap { doses -> JSONObject? in
                let id = doses.order.stored.row.fhirID
                guard let decision = values["decision-\(id)"] else { return nil }
                guard decision.contains(where: \.isLetter) else {
                    throw FormError("decision-\(id)", localized("Write your decision in words."))
                }
                return doses.deciding(
                    decision, upToMs: values["until-\(id)"].flatMap { Int64($0) } ?? .max,
                    patient: chart.subject, by: chart.author, nowMs: chart.handler.nowMs)
            }
            guard !entries.isEmpty else {
                throw FormError(nil, localized("Write a decision on a dose that is listed here."))
            }
            return entries
        })
}

extension Chart {
    /// Those of her open visits and of those that ended with some, by prescription.
    fileprivate func omittedDoses() async throws -> (all: [OmittedDoses], hasHidden: Bool) {
        let care = try handler.forRound()
        let open = RecordReader.openVisitStates.joined(separator: ",")
        var stays = try await care.ownRecords("Encounter", of: patient, [("status", open)])
        let subjects = try care.reader.combined(patient.stored.row.record).subjects
        for id in try await care.service.doses.visitsWithOmissions(of: subjects) {
            stays += try await care.ownRecords(
                "Encounter", of: patient, [("_id", searchLiteral(id)), ("status", "finished")])
        }
        var all = [OmittedDoses]()
        var hasHidden = false
        for stay in stays {
            let own = try await OmittedDoses.all(
                during: stay.stored, of: patient.stored.row.record, care.reader)
            all += own.doses
            hasHidden = hasHidden || own.hasHidden
        }
        return (OmittedDoses.merging(all), hasHidden)
    }
}
