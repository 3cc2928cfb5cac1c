import AuditReports
import CairnKit
import Consent

/// An entry as a sentence in a patient's words.
extension AccessEntry {
    private static let typeWords = [
        "AllergyIntolerance": translatable("allergies"),
        "Appointment": translatable("appointments"), "Binary": translatable("documents"),
        "CarePlan": translatable("care plans"), "Condition": translatable("diagnoses"),
        "DiagnosticReport": translatable("reports"),
        "DocumentReference": translatable("documents"), "Encounter": translatable("visits"),
        "Immunization": translatable("vaccinations"),
        "MedicationRequest": translatable("prescriptions"), "Observation": translatable("results"),
        "Patient": translatable("personal details"),
        "PrivateRecord": translatable("requests, messages or reports"),
        "Procedure": translatable("procedures"), "ServiceRequest": translatable("orders"),
    ]
    private static let purposeWords = [
        "treat": translatable("for treatment"), "etreat": translatable("for emergency treatment"),
        "hpaymt": translatable("for billing"),
        "hoperat": translatable("for administration"), "hresch": translatable("for research"),
        "pubhlth": translatable("for public health"),
    ]

    private var role: String { Local.list(roles.map(ConsentWords.role)) }

    /// Whether a member received copies, rather than a person read them.
    private var isHandOver: Bool { name == nil && roles.isEmpty }

    var actor: String {
        name
            ?? (isHandOver
                ? translatedTerm(member) : role.prefix(1).uppercased() + role.dropFirst())
    }

    var affiliation: String {
        isHandOver ? "" : name == nil ? " " + localized("at \(member)") : ", \(member),"
    }

    func deed(at custodian: String) -> String {
        let words = Set(types.map { AccessEntry.typeWords[$0] })
        let isListed = (1...AccessEntry.typesMax).contains(types.count) && !words.contains(nil)
        var what =
            isListed
            ? Local.list(words.compactMap { $0.map { localized(key: $0) } }.sorted())
            : localized("records")
        if custodian != member {
            what = localized("\(what) from \(custodian)", context: "records, provider")
        }
        // Of several kinds in one entry, the first is told.
        let deeds = [
            ("erasure", localized("erased \(what)")),
            (
                "export",
                isHandOver && kinds == ["export"]
                    ? localized("received copies of \(what)") : localized("exported \(what)")
            ),
            ("opening", localized("opened \(what)")), ("listing", localized("searched \(what)")),
            ("extract", localized("received de-identified \(what)")),
            ("statistics", localized("received statistics on \(what)")),
            ("count", localized("received a count of \(what)")),
            ("refusal", localized("was refused access to \(what)")),
        ]
        let deed = deeds.first { kinds.contains($0.0) }?.1 ?? localized("accessed \(what)")
        return deed + (AccessEntry.purposeWords[purpose].map { " " + localized(key: $0) } ?? "")
    }
}
