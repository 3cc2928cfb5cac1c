import FeatureKit
import FoundationEssentials
import LedgerCore

/// For which studies this member's officers allow extracts, and each study's pseudonym key.
final class ExtractPermits: Sendable {
    struct Permit: Codable, Sendable {
        /// Outlives a stop, so that a later extract has the same pseudonyms.
        let secret: Data
        let isAllowed: Bool
        /// Who decided last, and when.
        let officer: String
        let atMs: UInt64
    }

    static let declaration = StoreDeclaration("study-extracts")

    private let permits: FeatureStore<Permit>

    init(_ context: NodeContext) throws { permits = try FeatureStore(Self.declaration, context) }

    func permit(of study: Identifier) throws -> Permit? { try permits.read(study) }

    func set(_ isAllowed: Bool, for study: Identifier, by officer: Identifier, atMs: UInt64) throws
    {
        try permits.update(study) { permit in
            permit = Permit(
                secret: permit?.secret ?? Data((0..<32).map { _ in UInt8.random(in: 0...255) }),
                isAllowed: isAllowed, officer: "\(officer)", atMs: atMs)
        }
    }
}
