import AccessPolicy
import ConsoleKit
import FHIR
import HTTPKit
import Identity
import LedgerCore
import RecordStore

/// Something that a prescriber should know before signing.
struct PrescriptionWarning: Codable, Sendable {
    enum Kind: String, CaseIterable, Codable, Sendable {
        case allergy
        case duplicateTherapy = "duplicate-therapy"
        /// Some of the patient's records could not be checked.
        case incomplete
    }

    let kind: Kind
    /// A sentence.
    let text: String
}

extension PrescriptionHandler {
    /// A current allergy or medicine of a patient.
    struct Finding {
        let kind: PrescriptionWarning.Kind
        let name: String
        let substances: Substances
        let memberName: String
        let record: Identifier
    }

    private static let pastStates: Set = ["refuted", "inactive", "resolved", "entered-in-error"]

    /// The allergies and current medicines that the caller may read, at any member.
    func findings(of patient: StoredVersion) async throws -> [Finding] {
        let person = try reader.combined(patient.row.record)
        var all = [StoredVersion]()
        for type in ["AllergyIntolerance", "MedicationRequest", "MedicationStatement"] {
            all += try await open(try reader.list(type, of: person)).map(\.stored)
        }
        var findings = [Finding]()
        for stored in all {
            let order = try MedicationOrder(try stored.served())
            let (json, isAllergy) = (order.json, stored.row.type == "AllergyIntolerance")
            var (concepts, names) = ([JSONView](), [String]())
            if isAllergy {
                let states = json.items("clinicalStatus") + json.items("verificationStatus")
                if states.contains(where: { $0.hasCode(Self.pastStates) }) { continue }
                concepts =
                    json.items("code") + json.items("reaction").compactMap { $0["substance"] }
            } else {
                guard ["active", "on-hold"].contains(order.status),
                    json["doNotPerform"]?.bool != true
                else { continue }
                concepts = order.concept.map { [$0] } ?? []
                names = [order.medicine, try await records.medicine(of: stored)?.name].compactMap {
                    $0
                }
            }
            guard
                let name = concepts.compactMap(Reading(resource: json).name(of:)).first
                    ?? names.first
            else { continue }
            findings.append(
                Finding(
                    kind: isAllergy ? .allergy : .duplicateTherapy, name: name,
                    substances: Substances(concepts: concepts, names: names),
                    memberName: try ledger.name(
                        of: stored.sidecar.origin?.custodian ?? caller.member),
                    record: stored.row.record))
        }
        return findings
    }

    /// - Parameter record: the prescription itself, if it is already stored.
    func warnings(
        about medicine: Substances, for patient: StoredVersion, except record: Identifier?
    )
        async throws -> [PrescriptionWarning]
    {
        var warnings = [PrescriptionWarning]()
        for finding in try await findings(of: patient) where finding.record != record {
            guard let overlap = medicine.overlap(with: finding.substances) else { continue }
            let lead = finding.kind == .allergy ? "Allergy" : "Duplicate therapy"
            let text = "\(lead): \(finding.name) is recorded at \(finding.memberName)"
            warnings.append(.init(kind: finding.kind, text: "\(text) (\(overlap))."))
        }
        var gaps = try await reader.missingMembers(asking: patient.row.record).map(\.sentence)
        if reader.withheldCopies != nil { gaps.append("Other members' records are unavailable.") }
        return warnings + gaps.map { .init(kind: .incomplete, text: "Not checked: \($0)") }
    }
}
