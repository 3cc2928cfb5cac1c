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

/// Whose view of which patient a safety check has read.
struct CheckedView: Hashable {
    /// What it includes beyond the records that the author may read.
    enum Reach { case readable, restricted, objected }

    let patient, author: Identifier
    let reach: Reach
}

/// The safety checks that one pass over some prescriptions has read.
typealias RecordChecks = [CheckedView: RecordCheck]

/// What a prescription waits for is worked out from the records, so no path can write around it.
extension Issuer: MedicationGate {
    /// A medicine that began this long before Cairn could object counts as being taken.
    private static let runningMs = Duration.days(2).signedMs

    func waits(of orders: [VersionRow]) async throws -> [Identifier: PrescriptionWait] {
        var waits = [Identifier: PrescriptionWait]()
        var checks = RecordChecks()
        let start = ContinuousClock.now
        for row in orders where try isActive(row) {
            do {
                guard let source = try await source(row.record), source.isActive else { continue }
                if try await needsCountersignature(source) {
                    waits[row.record] = .countersignature(isRunning: try await isRunning(source))
                } else if try await awaitsOverride(source, &checks) {
                    waits[row.record] = .override
                }
            } catch let error as NodeError where error.isOfOne(since: start) {
                // Only log the error, since lists already report unreadable records.
                FailureLog.note("checking a prescription", error)
            }
        }
        return waits
    }

    /// By the index, since most of a chart's prescriptions have ended.
    func isActive(_ row: VersionRow) throws -> Bool {
        try records.index.ask { try $0.entries(row.record) }.contains {
            guard $0.parameter == "status", case .token(_, let code) = $0.value else {
                return false
            }
            return MedicationOrder.activeStatuses.contains(code)
        }
    }

    /// Whether no prescriber stands behind its content. Saving it unchanged takes nothing away.
    func needsCountersignature(_ source: Source) async throws -> Bool {
        func content(_ stored: StoredVersion) throws -> JSONValue {
            let elements = JSONObject(copying: try stored.parsed(), without: ["meta"])
            return JSONValue(copying: try elements.parsed())
        }
        var version = source.stored
        while try !isSigned(version, namesPrescriber: source.order.requester != nil) {
            guard let earlier = try await predecessor(of: version),
                try content(earlier) == content(version)
            else { return true }
            version = earlier
        }
        return false
    }

    /// An interface or an import may name the prescriber. An order that has been given also stays
    /// valid when its author leaves.
    private func isSigned(_ version: StoredVersion, namesPrescriber: Bool) throws -> Bool {
        let row = version.row
        let author = try PeopleDirectory(state: ledger.state).person(version.sidecar.author)
        let roles = author?.knownRoles ?? []
        if roles.contains(.practitioner) { return true }
        if roles.isEmpty, try wasSupplied(row, during: row.lastUpdatedMs...(.max)) { return true }
        return try namesPrescriber
            && find("Provenance", naming: row, as: "target").contains {
                $0.row.fhirID.hasPrefix("import-") && $0.row.lastUpdatedMs == row.lastUpdatedMs
            }
    }

    private func predecessor(of version: StoredVersion) async throws -> StoredVersion? {
        guard version.row.version > 1,
            let row = try records.index.version(
                record: version.row.record, version.row.version - 1), !row.deleted
        else { return nil }
        return try await records.open(row, for: .rule)
    }

    /// Whether the patient already takes it as it is written: it was given or dispensed, or it
    /// began days before an alert was raised.
    ///
    /// - Parameter untilMs: doses that were stored later do not count.
    func isRunning(_ source: Source, untilMs: Int64 = .max) async throws -> Bool {
        let changed = try await lastChange(of: source).row
        let period = changed.lastUpdatedMs...max(changed.lastUpdatedMs, untilMs)
        if try wasSupplied(changed, during: period) { return true }
        let stated = changed.version == 1 ? MedicationCourse(source.order.json).startMs : nil
        let wasRaised = try !raisedAlerts(of: source).isEmpty
        let objectedMs = wasRaised ? changed.lastUpdatedMs : Int64(clamping: ledger.nowMs)
        return (stated ?? changed.lastUpdatedMs) < objectedMs - Self.runningMs
    }

    func wasSupplied(_ order: VersionRow, during period: ClosedRange<Int64>) throws -> Bool {
        let completed = IndexClause.token(
            parameter: "status", anyOf: [.anySystem(code: "completed")])
        return try [("MedicationAdministration", "request"), (DispenseRecord.type, "prescription")]
            .flatMap { try find($0, naming: order, as: $1, [completed]) }
            .contains { period.contains($0.row.lastUpdatedMs) }
    }

    func awaitsOverride(_ source: Source) async throws -> Bool {
        var checks = RecordChecks()
        return try await awaitsOverride(source, &checks)
    }

    /// Whether a prescription's author would have got a severe alert, and one is still open. Only
    /// a fatal route stops running treatment without a clinician.
    func awaitsOverride(_ source: Source, _ checks: inout RecordChecks) async throws -> Bool {
        guard source.isActive else { return false }
        if try await proposed(source).hasFatalRoute(access.services) { return true }
        let changed = try await lastChange(of: source).row
        // It was checked before it got its token, but not against restricted records.
        if changed.version == 1, try ledger.entry(source.id) != nil,
            try await !hasWithheldAlert(source, &checks)
        {
            return false
        }
        let overrides = try await overrides(of: source)
        if overrides.contains(where: { $0.row.lastUpdatedMs >= changed.lastUpdatedMs }) {
            return false
        }
        if try await isRunning(source), try await !wasGivenWhileHeld(source, &checks) {
            return false
        }
        for report in try await reports(on: source, &checks) {
            let open = try await openAlerts(in: report, of: source).alerts
            // A first dose also waits for an allergy that was recorded after the order.
            if open.contains(where: { $0.kind == .allergy }) { return true }
            // A bare code stops no interface, whose receiver may know it.
            if open.allSatisfy({ $0.kind == .unreadable }) { return false }
        }
        return true
    }

    /// Whether its first dose was reported after an alert that is still open. That ends no wait.
    private func wasGivenWhileHeld(_ source: Source, _ checks: inout RecordChecks) async throws
        -> Bool
    {
        let raised = try await raisedAlertsByText(of: source)
        guard !raised.isEmpty else { return false }
        let open = try await openAlerts(in: reports(on: source, &checks)[0], of: source).alerts
        let times = open.filter { $0.kind != .unreadable }.compactMap {
            raised[$0.text]?.lastUpdatedMs
        }
        guard let raisedMs = times.min() else { return false }
        return try await !isRunning(source, untilMs: raisedMs)
    }

    /// `RecordCheck.reports`, as the author of the last change sees the patient. Today's is first.
    func reports(on source: Source, _ checks: inout RecordChecks) async throws -> [SafetyReport] {
        let author = try await reader(ofAuthor: source)
        let own = try await reports(on: source, by: author, .readable, &checks)
        return try await addingWithheld(to: own, of: source, author, &checks)
    }

    func reports(
        on source: Source, by reader: RecordReader, _ reach: CheckedView.Reach,
        _ checks: inout RecordChecks
    ) async throws -> [SafetyReport] {
        let patient = try await patient(of: source)
        let key = CheckedView(
            patient: patient.row.record, author: reader.request.caller.person, reach: reach)
        var check =
            if let known = checks[key] { known } else { try await RecordCheck(of: patient, reader) }
        defer { checks[key] = check }
        return try await check.reports(on: proposed(source), lastChange(of: source).row)
    }

    func reader(ofAuthor source: Source) async throws -> RecordReader {
        try access.reader(checkingFor: await lastChange(of: source).sidecar.author)
    }

    func proposed(_ source: Source) async throws -> ProposedMedicine {
        try source.order.proposed(await concept(of: source))
    }

    /// The records of a type that refer to another.
    func find(
        _ type: String, naming row: VersionRow, as parameter: String, _ more: [IndexClause] = []
    ) throws -> [FoundRecord] {
        let naming = IndexClause.reference(
            parameter: parameter, anyOf: [ReferenceMatch(type: row.type, id: row.fhirID)])
        return try records.index.rows(
            IndexQuery(type: type, clauses: [naming] + more, limit: .max), in: .whole)
    }

    /// The version that gave a prescription its present medicine, dose, quantity and status.
    func lastChange(of source: Source) async throws -> StoredVersion {
        var changed = source.stored
        while let earlier = try await predecessor(of: changed) {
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
        var check = try await RecordCheck(of: records.open(patient, for: .rule), reader)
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
