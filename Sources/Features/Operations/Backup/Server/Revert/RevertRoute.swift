import CairnKit

/// Which writes to undo: those of an import, or those of a person in a period.
struct RevertRequest: Codable {
    enum CodingKeys: String, CodingKey {
        case importName = "import"
        case person, since, until, apply, offset
    }

    static let route = Route<RevertRequest, RevertReport>(.post, "/api/v1/reverts")

    /// A file's name, or the id of an import's Provenance.
    var importName: String?
    /// A person's id.
    var person: String?
    /// FHIR instants.
    var since, until: String?
    /// Without it, nothing is changed.
    var apply: Bool?
    /// The `next` of the previous answer.
    var offset: Int?
}

/// What an undo changes, or would, for some of the records.
struct RevertReport: Codable {
    struct Item: Codable {
        enum Action: String, Codable, CaseIterable {
            /// It gets its earlier content as a new version.
            case restore
            /// It did not exist before.
            case delete
            /// It already is as it was.
            case unchanged
            /// It stays as it is, for a reason that is no fault.
            case keep
            /// It could not be read or written.
            case fail
        }

        /// `Type/id`; the id on the ledger for one that is erased or hidden.
        let record: String
        var action: Action
        /// The version whose content it gets.
        var version: UInt32?
        var reason: String?
    }

    /// The times of the first and the last write that is undone, as FHIR instants. Repeat them in
    /// later requests, so that those mean the same writes.
    let since, until: String?
    let total: Int
    let items: [Item]
    /// Absent after the last record.
    let next: Int?
}
