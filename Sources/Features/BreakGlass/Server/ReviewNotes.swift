import FeatureKit
import FoundationEssentials
import LedgerCore
import NodeSupport

/// What reviewers wrote about break-glass accesses. Free text stays off the ledger, and officers
/// cannot write records.
struct ReviewNotes: ErasureParticipant {
    /// Relative to the data directory.
    static let path = "review-notes"

    private struct Note: Codable {
        let text: String
        /// The Patient records that the access opened. The note is erased with any of them.
        let patients: [String]
    }

    let folder: SealedFolder

    func note(on emergency: Digest) -> String? { name(of: emergency).flatMap(read)?.text }

    func keep(_ text: String, on emergency: Digest, about patients: [Identifier]) throws {
        guard let name = name(of: emergency) else { return }
        let note = Note(text: text, patients: patients.map(\.description))
        try folder.write(Array(try JSONEncoder().encode(note)), as: name)
    }

    func erase(_ records: [Identifier], for erasure: Digest) throws {
        let erased = Set(records.map(\.description))
        for name in try folder.names() where !erased.isDisjoint(with: read(name)?.patients ?? []) {
            try folder.remove(name)
        }
    }

    private func name(of emergency: Digest) -> Identifier? {
        Identifier(emergency.bytes.prefix(Identifier.size))
    }

    private func read(_ name: Identifier) -> Note? {
        folder.read(name).flatMap { try? JSONDecoder().decode(Note.self, from: Data($0)) }
    }
}
