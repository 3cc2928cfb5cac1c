package import CairnKit

/// The safety check at a member that restricts sensitive classes.
extension SafetyHandler {
    static let confidentialCare =
        "Confidential care at other members, if there is any. Ask the patient."

    /// Adds that restricted records were left out. It says so whether or not the patient has any.
    package func notingRestrictions(_ report: SafetyReport, of patient: StoredVersion?) throws
        -> SafetyReport
    {
        let reader = try patient.map { try self.reader.forChart(of: $0.row) } ?? reader
        guard reader.isLimitedByPolicy else { return report }
        var report = report
        // The next line says as much, and a longer list would not be read.
        report.notChecked.removeAll { $0 == Self.confidentialCare }
        report.skip("Restricted records that you may not read, if there are any. Ask the patient.")
        return report
    }

    /// Whether a stored order has a severe alert with a restricted record that the caller may not
    /// read. It MUST NOT be asked of a medicine that the caller chooses, who could then find out
    /// what the patient is treated for.
    package func hasRestrictedAlert(
        _ medicine: ProposedMedicine, for patient: StoredVersion, storedAs order: Identifier
    ) async throws -> Bool {
        let reader = try reader
        // A reader of its own, whose reads are not audited as the caller's.
        guard let wider = try reader.access.listener(caller.person, .treat)?.beyondRestrictions
        else { return false }
        var check = try await RecordCheck(of: patient, wider)
        try await check.read(for: [medicine])
        check.profile.medicines.removeAll { $0.order ?? $0.record == order }
        check.profile.finished.removeAll { $0.entry.order ?? $0.entry.record == order }
        return try SafetyCheck(medicine, check.profile, services).report(medicine: medicine).alerts
            .filter { $0.severity == .severe }.flatMap(\.records)
            .compactMap { try records.index.found(record: $0) }
            .contains { try !reader.mayRead($0) }
    }
}
