import CairnKit

/// What reviewers wrote about break-glass accesses. Free text stays off the ledger.
struct ReviewNotes: Sendable {
    struct Note: PatientRecordValue {
        static let kind = "review-note"

        /// The first half of the access's id.
        let emergency: String
        let text: String
        /// The Patient records that the access opened. The note is erased with any of them.
        let patients: [String]

        var filing: PatientFiling {
            let records = patients.compactMap { Identifier(hex: $0) }
            return PatientFiling(name: emergency, patient: records.first, sources: records)
        }
    }

    let store: PatientRecordStore<Note>

    init(_ context: NodeContext) {
        store = PatientRecordStore(context)
    }

    /// A note, and the Patient records that it is about.
    func note(on emergency: Digest) async throws -> (text: String, patients: [Identifier])? {
        try await store.get(name(of: emergency)).map { ($0.value.text, $0.value.filing.sources) }
    }

    /// - Throws: `NodeError.conflict` if the access has another note.
    func keep(_ text: String, on emergency: Digest, about patients: [Identifier]) async throws {
        let note = Note(
            emergency: name(of: emergency), text: text, patients: patients.map(\.description))
        let kept = try await store.update(name(of: emergency)) { $0 == nil ? note : nil }
        guard kept?.text == text else {
            throw NodeError(.conflict, "this review already has a note")
        }
    }

    private func name(of emergency: Digest) -> String {
        Hex.encode(emergency.bytes.prefix(Identifier.size))
    }
}
