import FeatureKit
import FoundationEssentials
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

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

    static let folderName = "study-extracts"

    private let folder: Mutex<SealedFolder>

    init(_ context: NodeContext) {
        let path = context.configuration.directory.path + "/" + Self.folderName
        folder = Mutex(SealedFolder(path, context.identity))
    }

    func permit(of study: Identifier) -> Permit? { folder.withLock { Self.read(study, $0) } }

    func set(_ isAllowed: Bool, for study: Identifier, by officer: Identifier, atMs: UInt64) throws
    {
        try folder.withLock { folder in
            let secret = Self.read(study, folder)?.secret
            let permit = Permit(
                secret: secret ?? Data((0..<32).map { _ in UInt8.random(in: 0...255) }),
                isAllowed: isAllowed, officer: "\(officer)", atMs: atMs)
            try folder.write([UInt8](try JSONEncoder().encode(permit)), as: study)
        }
    }

    private static func read(_ study: Identifier, _ folder: SealedFolder) -> Permit? {
        folder.read(study).flatMap { try? JSONDecoder().decode(Permit.self, from: Data($0)) }
    }
}
