import CairnKit
import FoundationEssentials

/// Who has signed for an erasure, and what remains with whom. It is the API's JSON.
struct ErasureOutcome: Codable, Sendable {
    /// A member's signed word that it has destroyed something.
    struct Receipt: Codable, Sendable {
        let member, memberName, what: String
        /// The erasure whose certificate has it: the one asked about, or a follow-up.
        let erasure: String
        /// Its digest on the ledger.
        let receipt: String
    }

    /// A `Remainder` with its holder.
    struct Kept: Codable, Sendable {
        let member, memberName, what, reason: String
        let pending: Bool
    }

    /// What no list can name.
    static let caveat =
        translatable(
            """
            A member that registered the patient itself keeps its own records until it erases \
            them. It is listed only if this member knew of it.
            """
        )

    let erasure: String
    var receipts: [Receipt] = []
    var remains: [Kept] = []
    /// In the CLI's output: the certificate's file, and those of follow-ups by their ids.
    var file: String?
    var followUpFiles: [String: String]?

    init(_ id: Digest) { erasure = "\(id)" }

    var isPending: Bool { remains.contains(where: \.pending) }
}
