import FoundationEssentials

/// Asks a member whether it would contribute to an extract now. It answers `true`, or refuses.
struct PermitQuestion: Codable, Sendable {
    static let call = "extracts.permit"

    let study: String
    /// The asking node's newest block.
    let height: UInt64
}

/// Asks a member for de-identified resources.
struct PageQuestion: Codable, Sendable {
    static let call = "extracts.page"

    /// Where a page starts.
    struct Cursor: Codable, Sendable, Equatable {
        /// The place among the extract's patients.
        var patient = 0
        /// The pseudonym of the patient's last record that was sent.
        var after = ""
    }

    let permit: PermitQuestion
    /// The extract's id.
    let extract: String
    let types: [String]
    var cursor = Cursor()
}

/// A member's answer to a `PageQuestion`.
struct ExtractPage: Codable, Sendable {
    /// NDJSON.
    let resources: Data
    /// Those whose records start on this page.
    let patients: Int
    let next: PageQuestion.Cursor?
}
