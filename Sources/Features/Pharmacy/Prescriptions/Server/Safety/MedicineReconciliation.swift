package import CairnKit
import Formulary

/// A doctor's decision on each current medicine, at home and on the ward: continue or stop.
package struct MedicineReconciliation {
    /// A medicine that is to be stopped.
    package typealias Stop = (entry: MedicationEntry, reason: String)

    /// What the safety check says of the medicines that continue together.
    package struct Review {
        /// For a confirmation, which holds only for these. Empty if there is nothing to read.
        package var warnings: [String] = []
        package var section: PageSection = { _ in }
        /// The transaction entries that record a doctor's reason for each severe alert.
        package var overrides: [JSONObject] = []
    }

    /// Another member's medicine is no longer among them once its stop has been reported.
    package let medicines: [MedicationEntry]

    package init(_ list: MedicationList) {
        medicines = list.current.filter {
            $0.stored.sidecar.origin == nil || $0.reportedStop == nil
        }
    }

    private static func prefix(_ entry: MedicationEntry) -> String {
        "\(entry.stored.row.type)-\(entry.stored.row.fhirID)."
    }

    /// No answer is preselected.
    ///
    /// - Parameter source: says where a medicine comes from.
    package func fields(source: (MedicationEntry) throws -> String) throws -> [Field] {
        let options: [Field.Option] = [
            ("continue", localized("Continue", context: "medicine")),
            ("stop", localized("Stop", context: "medicine")),
        ]
        var fields = [Field]()
        for entry in medicines {
            let hint = [entry.detail, try source(entry)].compactMap(\.self).joined(separator: " · ")
            let pair = [
                Field("decision", entry.title, .radio(options), hint: hint),
                Field("reason", localized("Reason for stopping")),
            ]
            fields += pair.map { $0.prefixed(Self.prefix(entry)) }
        }
        let override = Field(
            "override", localized("Reason for overriding"),
            hint: localized("Needed only after a severe alert."))
        return fields.isEmpty ? [] : fields + [override]
    }

    /// - Throws: `FormError` for a medicine without a decision, or a stop without a reason.
    package func stops(in values: FormValues) throws -> [Stop] {
        var stops = [Stop]()
        for entry in medicines {
            let prefix = Self.prefix(entry)
            guard let decision = values[prefix + "decision"] else {
                throw FormError(prefix + "decision", localized("Choose an option."))
            }
            guard decision == "stop" else { continue }
            guard let reason = values[prefix + "reason"] else {
                throw FormError(prefix + "reason", localized("Fill in this field."))
            }
            stops.append((entry, reason))
        }
        return stops
    }

    /// The stops that had a reason other than a successor.
    private static func earlierStops(in list: MedicationList, sinceMs: Int64) -> [Stop] {
        list.past.compactMap { entry -> Stop? in
            guard entry.stored.row.lastUpdatedMs >= sinceMs,
                let reason = entry.json["statusReason"]?.concept, reason != "Renewed",
                !reason.hasPrefix("Changed: ")
            else { return nil }
            return (entry: entry, reason: reason)
        }
    }

    /// A sentence wherever an entry continues and another of its treatment says otherwise.
    private static func disagreements(
        among kept: [MedicationEntry], _ stops: [Stop], _ treatments: Treatments
    ) throws -> [String] {
        let keptNames = try kept.map { try treatments.treatment(of: $0) }
        let stoppedNames = try stops.map { try treatments.treatment(of: $0.entry) }
        var sentences = [String]()
        for (place, entry) in kept.enumerated() {
            let one = entry.titleAndDetail
            for (other, names) in zip(kept.prefix(place), keptNames) where names == keptNames[place]
            {
                if entry.isOnHold == other.isOnHold, try treatments.agree(entry, other) { continue }
                let two = other.titleAndDetail
                sentences.append(
                    localized("Two entries for one medicine differ, and both stay: \(one); \(two)"))
            }
            for (stop, names) in zip(stops, stoppedNames) where names == keptNames[place] {
                sentences.append(
                    localized(
                        "\(one) continues, although another entry for it is stopped: \(stop.reason)"
                    ))
            }
        }
        return sentences
    }

    /// Checks what remains after some stops.
    ///
    /// - Parameters:
    ///   - sinceMs: the start of the visit, whose earlier stops count too.
    ///   - decisions: a doctor's form; `nil` for somebody who only reads the alerts.
    /// - Throws: `FormError` if a doctor continues against a severe alert without a reason.
    package func review(
        after stops: [Stop], sinceMs: Int64?, decisions: FormValues?, for patient: StoredVersion,
        _ context: RouteContext
    ) async throws -> Review {
        let stopped = Set(stops.map(\.entry.stored.row))
        let kept = medicines.filter { !stopped.contains($0.stored.row) }
        guard !kept.isEmpty else { return Review() }
        let handler = SafetyHandler(context: context)
        let report = try await handler.safetyCheck(
            together: Set(kept.map(\.stored.row.record)), for: patient)
        let words: (SafetyAlert) -> String = { alert in
            let entry = kept.first { $0.stored.row.record == alert.records.first }
            return (entry.map { "\($0.title): " } ?? "") + translated(alert.text)
        }
        let list = try await MedicationList(
            of: patient.row.record, in: handler.reader, withPast: true)
        let questions = try Self.disagreements(
            among: kept, stops + Self.earlierStops(in: list, sinceMs: sinceMs ?? .max),
            Treatments(handler.services))
        var review = Review()
        review.warnings = report.alerts.map(words) + (decisions == nil ? [] : report.notChecked)
        review.warnings += questions
        review.section = { html in
            for question in questions { html.paragraph(question, style: "alert") }
            html.safetyReport(report, words: words)
        }
        guard let decisions else { return review }
        let severe = report.alerts.filter { $0.severity == .severe }
        if let fatal = severe.first(where: \.isFatal) { throw FormError(nil, words(fatal)) }
        let reason = decisions["override"] ?? ""
        guard severe.isEmpty || Reason.isValid(reason) else {
            let alerts = severe.map(words).joined(separator: " ")
            throw FormError("override", localized("Give a reason. \(alerts)"))
        }
        let author = try await handler.author()
        for alert in severe {
            let about = try alert.sources(in: handler.records.index)
            let issue = alert.overridden(reason: reason, by: author, atMs: context.clock()).adding([
                "meta": AlertOverride.meta(about.flatMap(\.data.sensitivity.codes)),
                "patient": JSONObject.reference(patient.row.reference),
                "implicated": about.map { JSONObject.reference($0.row.reference) },
            ])
            review.overrides.append(.creating("DetectedIssue", issue))
        }
        return review
    }
}
