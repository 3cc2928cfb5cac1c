import CairnKit

extension ReviewNotes {
    static let formerFolder = StoreDeclaration("review-notes", .legacy)

    /// A file of 0.5.0, which is named after its access.
    private struct File: Codable {
        let text: String
        let patients: [String]
    }

    func addMigration(_ context: NodeContext) throws {
        try store.migrate(.reviewNotes, from: Self.formerFolder, context) {
            [store] (name, old: File) in
            try await store.adopt(
                Note(emergency: "\(name)", text: old.text, patients: old.patients))
        }
    }
}
