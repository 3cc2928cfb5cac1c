import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// `DIR/grants`: what people let applications do while they are away, a sealed file for each.
///
/// No backup takes them along: what somebody has ended since would go on again.
package struct GrantFiles: GrantStore {
    private let folder: SealedFolder

    /// Those of a node.
    package init(_ node: CairnNode) {
        folder = SealedFolder(node.configuration.directory.grants, node.identity)
    }

    /// All that open.
    package func all() throws -> [Identifier: [UInt8]] {
        var grants: [Identifier: [UInt8]] = [:]
        for name in try folder.names() { grants[name] = folder.read(name) }
        return grants
    }

    /// Writes one, durably.
    package func keep(_ grant: [UInt8], as name: Identifier) throws {
        try folder.write(grant, as: name)
    }

    /// Removes one, durably.
    package func remove(_ name: Identifier) throws { try folder.remove(name) }
}
