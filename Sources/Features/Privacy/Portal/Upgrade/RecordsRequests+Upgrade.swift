import CairnKit

extension RecordsRequests {
    static let formerFolder = StoreDeclaration("access-requests", .legacy)

    func addMigrations(_ context: NodeContext) throws {
        try store.migrate(.accessRequests, from: Self.formerFolder, context) {
            [self] (_, kept: Kept) in
            if !isExpired(kept) { try await store.adopt(kept) }
        }
        // 0.7.0 stored requests without the key by which approvers find them.
        context.migrator.atPrimary(.accessRequestKeys) { [self] in
            for kept in try await store.all().map(\.value)
            where try !isExpired(kept)
                && store.rows(withKey: Hex.encode(kept.request.terms)).isEmpty
            {
                try await store.update(kept.filing.name) { $0 }
                jobs.add(.review)
            }
        }
    }
}
