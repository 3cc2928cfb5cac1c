/// The two organisations of the sample.
package enum SampleMember: String, Sendable, CaseIterable {
    case hospital, clinic

    /// The display name.
    package var name: String {
        switch self {
        case .hospital: "City Hospital"
        case .clinic: "Harbour Clinic"
        }
    }

    /// The system URL for one kind of the member's identifiers.
    func system(_ kind: String) -> String {
        switch self {
        case .hospital: "https://city-hospital.example/\(kind)"
        case .clinic: "https://harbour-clinic.example/\(kind)"
        }
    }

    /// The prefix of its medical record numbers.
    var numberPrefix: String { self == .hospital ? "CH" : "HC" }

    /// The FHIR id of the organisation, the same for every seed.
    package var organizationID: String { id("Organization", "self") }

    /// A deterministic id for one of the member's own resources.
    func id(_ type: String, _ name: String) -> String {
        var dice = Dice(seed: 0, rawValue, type, name)
        return dice.uuid().text
    }
}

/// The invented country's identifiers.
enum NationalSystem {
    static let person = "https://registry.example/person-number"
    static let organization = "https://registry.example/organization-number"
    static let practitioner = "https://registry.example/practitioner-number"
}
