import CairnKit

/// The routes of imported terminologies.
enum TermRoutes {
    static let list = Route<NoBody, TerminologyList>(.get, "/api/v1/terminologies")
    /// Its body is `TermEntry` lines in gzip.
    static let replace = Route<NoBody, ImportedTerminology>(.put, "/api/v1/terminologies/{name}")
    /// A POST, since what is typed about a patient must stay out of URLs.
    static let search = Route<TermSearch, TermSuggestions>(.post, "/api/v1/terms/search")

    static let uploadType = "application/gzip"
    /// Most of the gateway's memory for bodies.
    static let uploadBytesMax = 48 * 1_024 * 1_024
    /// Unpacked: two million concepts with their names.
    static let linesBytesMax = 384 * 1_024 * 1_024
}

struct ImportedTerminology: Codable, Sendable {
    let name, system: String
    let version: String?
    /// `codes` includes the inactive ones.
    let codes, inactive: Int

    var title: String { version.map { "\(name) \($0)" } ?? name }
}

struct TerminologyList: Codable, Sendable {
    let terminologies: [ImportedTerminology]
}

struct TermSearch: Codable, Sendable {
    /// A form's longest line, in any script.
    static let bytesMax = 4 * 1_024

    let text: String
    let kind: TermKind
    /// Whether it is for a list of codes, to which names without a code are of no use.
    var list: Bool?
}

struct TermSuggestions: Codable, Sendable {
    struct Suggestion: Codable, Sendable {
        let system, code: String?
        let display: String
        /// The code system's name.
        let terminology: String?
        /// What it adds to a list of codes.
        let items: [String]?
    }

    let terms: [Suggestion]
    /// Whether nothing matched as typed, and these are similar spellings.
    let corrected: Bool
    /// The imported terminologies that were searched.
    let searched: [String]
}
