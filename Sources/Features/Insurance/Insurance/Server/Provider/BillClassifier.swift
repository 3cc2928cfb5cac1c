import CairnKit
import Sharing

/// Determines a bill's sensitivity classes. The Claim's own label is unsuitable: it includes
/// diagnoses that the bill leaves out, and lacks the classes of records hidden from its author.
struct BillClassifier: InsurancePart {
    let insurance: InsuranceService

    /// The classes of a bill's own codes and labels, of the drugs and procedures that it bills, and
    /// of each record whose code or name a line repeats.
    func classes(
        of bill: JSONView, in claim: JSONView, _ record: FoundRecord, _ stored: StoredVersion
    ) async throws -> Choice<Sensitivity> {
        // A label that a privacy officer set after this version of the Claim takes precedence.
        guard record.data.judgedIn <= stored.row.version else { return record.data.sensitivity }
        let order = claim.reference("prescription")?.literal
        func isBilled(_ type: String?, _ reference: String) -> Bool {
            reference == order?.split(separator: "/").prefix(2).joined(separator: "/")
                || ["MedicationDispense", "Procedure"].contains(type)
        }
        let contained = claim.items("contained").filter {
            let reference = "#" + ($0["id"]?.string ?? "")
            return bill.hasLine(for: $0)
                || isBilled($0.resourceType, reference) && claim.references.contains(reference)
        }
        let codes = ([bill] + contained).flatMap {
            SensitivityLabel(of: $0, by: records.sensitivity).codes
        }
        var classes = Choice<Sensitivity>(names: Set(codes))
        let billed = try await BilledRecords(records).sensitive(billedIn: claim) {
            source, isCited in
            isCited && isBilled(source.type, source.reference)
        }
        for found in billed { classes.bits |= found.data.sensitivity.bits }
        return classes
    }
}
