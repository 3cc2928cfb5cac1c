import Identity
package import LedgerCore
import NodeSupport

/// `DIR/grants`: offline OAuth grants, one file each.
package struct GrantFiles: GrantStore {
    /// Never backed up or replicated, because a restore would revive revoked grants.
    static let declaration = StoreDeclaration("grants", .local)

    /// The key of ID tokens. If it is lost, clients fetch the next one.
    static let keyDeclaration = StoreDeclaration("id-token-key", .local)
    private let store: FeatureStore<[UInt8]>

    /// Opens a node's grants.
    package init(_ node: CairnNode) {
        store = FeatureStore(node.services[FeatureStores.self].grants, encode: { $0 }) { $0 }
    }

    /// Opens the folder of a node's key for ID tokens.
    package init(keyOf node: CairnNode) {
        store = FeatureStore(node.services[FeatureStores.self].idTokenKey, encode: { $0 }) { $0 }
    }

    /// All readable grants. A damaged one is skipped and reported at `/readyz`.
    package func all() throws -> [Identifier: [UInt8]] {
        var grants: [Identifier: [UInt8]] = [:]
        for name in try store.names() {
            do { grants[name] = try store.read(name) } catch let error as NodeError
                where error.code == .damaged
            {}
        }
        return grants
    }

    /// Writes one, durably.
    package func keep(_ grant: [UInt8], as name: Identifier) throws {
        try store.write(grant, as: name)
    }

    /// Removes one, durably.
    package func remove(_ name: Identifier) throws { try store.remove(name) }
}
