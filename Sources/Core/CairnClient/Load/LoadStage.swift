/// The order in which single resources are sent. A node decides at the write whose record it is,
/// also by a patient's identifier or through an encounter, so those must be stored by then.
enum LoadStage: CaseIterable {
    /// Patients, and what their conditional references name.
    case parties
    case encounters
    case others

    init(_ work: LoadWork) {
        var type: String?
        if case .entry(_, _, let content, _) = work {
            var peek = JSONPeek(content)
            type = peek.members(["resourceType"])["resourceType"]
        }
        switch type {
        case "Patient", "Organization", "Practitioner", "PractitionerRole", "Location":
            self = .parties
        case "Encounter": self = .encounters
        default: self = .others
        }
    }
}
