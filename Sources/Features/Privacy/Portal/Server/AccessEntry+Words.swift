import AuditReports

/// An entry as a sentence in a patient's words.
extension AccessEntry {
    private static let typeWords = [
        "AllergyIntolerance": "allergies", "Appointment": "appointments", "Binary": "documents",
        "CarePlan": "care plans", "Condition": "diagnoses", "DiagnosticReport": "reports",
        "DocumentReference": "documents", "Encounter": "visits", "Immunization": "vaccinations",
        "MedicationRequest": "prescriptions", "Observation": "results",
        "Patient": "personal details", "PrivateRecord": "requests, messages or reports",
        "Procedure": "procedures", "ServiceRequest": "orders",
    ]
    private static let purposeWords = [
        "treat": " for treatment", "etreat": " for emergency treatment", "hpaymt": " for billing",
        "hoperat": " for administration", "hresch": " for research",
        "pubhlth": " for public health",
    ]
    /// Of several kinds in one entry, the first is told.
    private static let verbs = [
        ("erasure", "erased"), ("export", "exported"), ("opening", "opened"),
        ("listing", "searched"), ("extract", "received de-identified"),
        ("statistics", "received statistics on"), ("count", "received a count of"),
        ("refusal", "was refused access to"),
    ]

    private var role: String {
        roles.map { $0.replacing("-", with: " ") }.joined(separator: " and ")
    }

    /// Whether a member received copies, rather than a person read them.
    private var isHandOver: Bool { name == nil && roles.isEmpty }

    var actor: String {
        name ?? (isHandOver ? member : role.prefix(1).uppercased() + role.dropFirst())
    }

    var affiliation: String { isHandOver ? "" : name == nil ? " at \(member)" : ", \(member)," }

    func deed(at custodian: String) -> String {
        let words = Set(types.map { AccessEntry.typeWords[$0] })
        let isListed = (1...AccessEntry.typesMax).contains(types.count) && !words.contains(nil)
        let what = isListed ? AccessEntry.list(words.compactMap { $0 }.sorted()) : "records"
        let verb =
            isHandOver && kinds == ["export"]
            ? "received copies of" : AccessEntry.verbs.first { kinds.contains($0.0) }?.1
        let source = custodian == member ? "" : " from \(custodian)"
        return "\(verb ?? "accessed") \(what)\(source)\(AccessEntry.purposeWords[purpose] ?? "")"
    }

    /// "a, b and c".
    static func list(_ words: [String]) -> String {
        guard let last = words.last, words.count > 1 else { return words.joined() }
        return words.dropLast().joined(separator: ", ") + " and " + last
    }
}
