import CairnKit

extension Invitations {
    static let formerFolder = StoreDeclaration("trial-invitations", .legacy)

    func addMigration(_ context: NodeContext) throws {
        try store.migrate(.trialInvitations, from: Self.formerFolder, context) {
            [store] (_, invitation: Invitation) in try await store.adopt(invitation)
        }
    }
}
