import Identity
package import LedgerCore
import NodeSupport

/// `DIR/grants`: what people let applications do while they are away, a file for each.
package struct GrantFiles: GrantStore {
    /// No backup or replica has them: what somebody has ended since would go on again.
    static let declaration = StoreDeclaration("grants", .local)

    private let store: FeatureStore<[UInt8]>

    /// Those of a node.
    package init(_ node: CairnNode) {
        store = FeatureStore(node.services[FeatureStores.self].grants, encode: { $0 }) { $0 }
    }

    /// A damaged one grants nothing, and keeps no node from starting. `/readyz` reports it.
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
