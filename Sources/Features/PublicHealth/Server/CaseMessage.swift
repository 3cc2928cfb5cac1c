import LedgerCore

/// What a member and its authority say to each other through `MemberCalls`.
enum CaseMessage {
    /// Asks with a duty's id; the answer is `true` once the authority's ledger has it.
    static let ready = "public-health.ready"
    /// Asks with `[Update]`; the answer is `true`.
    static let deliver = "public-health.deliver"
    /// Asks with a `Page`; the answer is `[Held]`, by record.
    static let held = "public-health.held"
    /// Asks with the first day since 1970; the answer is `[DailyCounts]`.
    static let counts = "public-health.counts"

    /// Updates in one call. The authority writes a file for each before the call times out.
    static let updatesMax = 32
    /// Entries in one answer, 600 bytes each at most.
    static let heldMax = 5_000

    /// The state of one case. Sending it again changes nothing.
    struct Update: Codable, Sendable {
        /// The Condition or Observation on the ledger, and its version.
        let record: String
        let version: UInt32
        let duty: String
        /// `nil` retracts the case.
        var report: CaseReport?
        var retraction: String?

        var held: Held {
            get throws {
                Held(
                    record: record, version: version, condition: report?.condition,
                    digest: try report.map { "\(Digest.sha256(try encoded($0)))" })
            }
        }
    }

    struct Page: Codable {
        var after = ""
    }

    /// What the authority has of one case.
    struct Held: Codable, Sendable {
        let record: String
        let version: UInt32
        let condition: CodeList.Code?
        /// Of the report; `nil` if it is retracted.
        let digest: String?
    }
}
