import CairnKit
import Formulary

extension SafetyAlert {
    /// Stands for all severe alerts about records that the member restricts, and names none.
    static let withheld = SafetyAlert(
        kind: .contraindication, severity: .severe,
        text: "Restricted record: this medicine has a severe alert with a record that its "
            + "prescriber may not read. Ask the patient about her medicines, allergies and "
            + "conditions, or break the glass.")
}

/// The safety check against records that a prescriber may not read.
///
/// Only stored prescriptions get it. A check of drafts would let anybody find out, medicine by
/// medicine and without a trace, what a patient is treated for.
extension Issuer {
    /// Adds `SafetyAlert.withheld` to a prescription's reports, where it applies.
    func addingWithheld(
        to reports: [SafetyReport], of source: Source, _ author: RecordReader,
        _ checks: inout RecordChecks
    ) async throws -> [SafetyReport] {
        guard let wider = author.beyondRestrictions else { return reports }
        var hasHidden = [Bool]()
        for var report in try await self.reports(on: source, by: wider, .restricted, &checks) {
            // An override from before the restriction still counts.
            report.alerts = try severeAlerts(in: report, hiddenFrom: author)
            hasHidden.append(try await !openAlerts(in: report, of: source).isEmpty)
        }
        guard hasHidden[0] else { return reports }
        let marked = reports.map { report in
            var report = report
            report.alerts.insert(.withheld, at: 0)
            return report
        }
        // Against a record that came after the prescription, only today's report has the alert.
        return hasHidden.allSatisfy(\.self) ? marked : [marked[0]] + reports.suffix(1)
    }

    func hasWithheldAlert(_ source: Source, _ checks: inout RecordChecks) async throws -> Bool {
        guard try await reader(ofAuthor: source).beyondRestrictions != nil else { return false }
        return try await reports(on: source, &checks)[0].alerts.contains(.withheld)
    }

    /// Whether a prescription waits for an alert about a record that a reader may not read. Its
    /// author's check sees the whole chart, and whoever asks for the token may see less.
    func waitsForAlert(
        _ source: Source, hiddenFrom reader: RecordReader, _ checks: inout RecordChecks
    ) async throws -> Bool {
        guard reader.hidesRecords, try await awaitsOverride(source, &checks) else { return false }
        var report = try await reports(on: source, &checks)[0]
        report.alerts = try severeAlerts(in: report, hiddenFrom: reader)
        return try await !openAlerts(in: report, of: source).isEmpty
    }

    /// The open alerts about records that the patient hides from a prescription's author.
    func objectedAlerts(of source: Source, _ checks: inout RecordChecks) async throws
        -> [SafetyAlert]
    {
        let author = try await reader(ofAuthor: source)
        guard let wider = author.beyondObjections else { return [] }
        var report = try await reports(on: source, by: wider, .objected, &checks)[0]
        report.alerts = try severeAlerts(
            in: report, hiddenFrom: author.beyondRestrictions ?? author)
        return try await openAlerts(in: report, of: source).alerts
    }

    private func severeAlerts(in report: SafetyReport, hiddenFrom reader: RecordReader) throws
        -> [SafetyAlert]
    {
        try report.alerts.filter { alert in
            try alert.severity == .severe
                && !alert.sources(in: records.index).allSatisfy(reader.mayRead)
        }
    }
}
