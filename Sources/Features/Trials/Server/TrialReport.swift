/// A trial, as the API gives it to one caller. It counts no patients.
struct TrialReport: Codable, Sendable {
    let id, title, purpose, sponsor, status: String
    /// Whether this member's patients can enrol.
    let open: Bool
    let criteria, exclude: [String]
    /// The SHA-256 digest on the ledger, and the time of its block.
    let protocolDigest, protocolTime: String
    /// The caller's own, and their wards'.
    let invitations: [PatientReport]
}

/// One patient's part in a trial.
struct PatientReport: Codable, Sendable {
    /// The FHIR id.
    let patient: String
    let name: String
    let status: TrialStatus
    /// Since when the status holds.
    let time: String?
    let invitedBy: String?
    /// Whether the patient can log in, and so gets the notice.
    let hasAccount: Bool
}

struct TrialList: Codable, Sendable {
    let trials: [TrialReport]
    /// Titles of open trials whose researcher's member did not answer.
    let missing: [String]
}

/// One page of a member's candidates and invited patients.
struct CandidateList: Codable, Sendable {
    let patients: [PatientReport]
    /// Over all pages: those who wait for an invitation, and everybody.
    let candidates, total: Int
    let nextPage: Int?
}
