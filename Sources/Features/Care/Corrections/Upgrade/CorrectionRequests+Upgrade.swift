import CairnKit

extension CorrectionRequests {
    static let formerFolder = StoreDeclaration("corrections", .legacy)

    /// The note of a request to another member is filed under the requester's Patient here.
    func addMigration(_ context: NodeContext) throws {
        try store.migrate(.correctionRequests, from: Self.formerFolder, context) {
            [self] (_, old: CorrectionRequest.Content) in
            var content = old
            if old.patient == nil, let person = Identifier(hex: old.person) {
                content.home = try access.records.patients(ofPerson: person).first?.record
                    .description
            }
            try await store.adopt(content)
        }
    }
}
