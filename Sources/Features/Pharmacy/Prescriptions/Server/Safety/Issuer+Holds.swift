import CairnKit
import Formulary

extension MedicationOrder {
    /// What a prescriber has to check again when it changes.
    fileprivate var checked: [String?] {
        [
            medicine, json.reference("medicationReference")?.literal, dosage, quantity?.digits,
            unit,
            json["dispenseRequest"]?["numberOfRepeatsAllowed"]?.numberText,
            json.reference("subject")?.literal,
        ]
            + (concept?.items("coding") ?? []).map { $0["code"]?.string }
    }
}

/// A hold is computed when the prescription is read, so a write costs nothing and stays as it was
/// sent.
extension Issuer: MedicationGate {
    func holds(_ orders: [VersionRow], _ reader: RecordReader) async throws -> [Identifier:
        PrescriptionHold]
    {
        var held = [Identifier: PrescriptionHold]()
        var checks = [Identifier: RecordCheck]()
        var copies = [VersionRow]()
        let active = ["active", "unknown"]
        let start = ContinuousClock.now
        for row in orders {
            // Filter by the index first, since most of a chart's prescriptions have ended.
            guard
                try records.index.ask({ try $0.entries(row.record) }).contains(where: {
                    if case .token(_, let code) = $0.value {
                        $0.parameter == "status" && active.contains(code)
                    } else {
                        false
                    }
                })
            else { continue }
            do {
                guard let source = try await source(row.record) else {
                    copies.append(row)
                    continue
                }
                if try await isHeld(source, &checks) { held[row.record] = .held }
            } catch let error as NodeError where error.isOfOne(since: start) {
                // Only log the error, since lists already report unreadable records.
                FailureLog.note("checking a prescription", error)
            }
        }
        let answers = try await custodianHolds.answers(for: copies, access)
        for row in copies {
            if let isHeld = answers[row.record] {
                held[row.record] = isHeld ? .held : nil
            } else {
                held[row.record] = .unknown
            }
        }
        return held
    }

    func isHeld(_ source: Source) async throws -> Bool {
        var checks = [Identifier: RecordCheck]()
        return try await isHeld(source, &checks)
    }

    /// Whether the prescription's author would have got a severe alert, and one is still open. Data
    /// recorded later never stops a running treatment without a clinician.
    ///
    /// - Parameter checks: by author, for one patient.
    private func isHeld(_ source: Source, _ checks: inout [Identifier: RecordCheck]) async throws
        -> Bool
    {
        guard ["active", "unknown"].contains(source.order.status), !source.isEnded,
            let patient = source.patient
        else {
            return false
        }
        let changed = try await lastChange(of: source)
        // It was checked before it got its token.
        if changed.row.version == 1, try ledger.entry(source.id) != nil { return false }
        let overrides = try await overrides(of: source)
        if overrides.contains(where: { $0.row.lastUpdatedMs >= changed.row.lastUpdatedMs }) {
            return false
        }
        let author = changed.sidecar.author
        if checks[author] == nil {
            checks[author] = try await RecordCheck(
                of: records.open(patient), access.reader(checkingFor: author))
        }
        let medicine = try source.order.proposed(await concept(of: source))
        let reports = try await checks[author]?.reports(on: medicine, changed.row) ?? []
        let known = try await records.open(overrides.map(\.row)).map {
            AlertOverride(try $0.parsed())
        }
        return reports.allSatisfy { !OpenAlerts($0, overridden: known).isEmpty }
    }

    private func lastChange(of source: Source) async throws -> StoredVersion {
        var changed = source.stored
        while changed.row.version > 1,
            let row = try records.index.version(
                record: changed.row.record, changed.row.version - 1), !row.deleted
        {
            let earlier = try await records.open(row)
            let order = try MedicationOrder(earlier.served())
            guard order.checked == source.order.checked, order.status == source.order.status else {
                break
            }
            changed = earlier
        }
        return changed
    }

    func requireSafe(_ next: JSONView, after stored: StoredVersion, _ reader: RecordReader)
        async throws
    {
        guard MedicationList.types.contains(stored.row.type),
            case let order = try MedicationOrder(Array(next.rawBytes)),
            try order.checked != MedicationOrder(stored.served()).checked,
            let patient = try stored.sidecar.patient.flatMap({
                try records.index.records(ofSubject: $0, type: "Patient").first { !$0.deleted }
            })
        else { return }
        // Nurses record what a patient takes at home.
        guard reader.request.caller.holds(.practitioner) || stored.row.type == "MedicationStatement"
        else {
            throw NodeError(
                .forbidden,
                "only a practitioner may change a prescription's medicine, dose or quantity",
                hint: "ask the prescriber")
        }
        var check = try await RecordCheck(of: records.open(patient), reader)
        let named = try await records.medicine(of: stored).map {
            try JSONObject(["text": $0.name]).parsed()
        }
        let open = OpenAlerts(
            try await check.reports(on: order.proposed(order.concept ?? named), stored.row)[0])
        guard open.isEmpty || order.isEnded else {
            throw NodeError(
                .unprocessable,
                "nothing was amended: " + open.alerts.map(\.text).joined(separator: " "),
                hint:
                    "to go ahead, change it on the patient's list of medicines, and "
                    + "give a reason"
            )
        }
    }
}
