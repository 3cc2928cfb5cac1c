/// The order in which single resources are sent. The node determines a record's patient at write
/// time, possibly by identifier or through an encounter, so those must be stored first.
enum LoadStage: CaseIterable {
    /// Patients, and the types that their conditional references point to.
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
