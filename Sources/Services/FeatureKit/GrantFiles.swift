import AccessAudit
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// `DIR/grants`: what people let applications do while they are away, a sealed file for each.
///
/// No backup takes them along: what somebody has ended since would go on again.
package struct GrantFiles: GrantStore {
    private let folder: String
    private let seal: AccessSeal

    /// Scopes come in a URL, which has 16 KiB.
    private static let fileBytesMax = 256 * 1_024

    /// Those of a node.
    package init(_ node: CairnNode) {
        folder = node.configuration.directory.grants
        seal = AccessSeal(node.identity)
    }

    /// All that open.
    package func all() throws -> [Identifier: [UInt8]] {
        guard FileSystem.exists(folder) else { return [:] }
        var grants: [Identifier: [UInt8]] = [:]
        for name in try FileSystem.names(in: folder) {
            guard let id = Identifier(hex: name),
                let sealed = try? FileSystem.read(
                    "\(folder)/\(name)", limitBytes: GrantFiles.fileBytesMax)
            else { continue }
            grants[id] = try? seal.open(sealed, number: AccessSeal.number(id))
        }
        return grants
    }

    /// Writes one, durably.
    package func keep(_ grant: [UInt8], as name: Identifier) throws {
        if !FileSystem.exists(folder) {
            try FileSystem.makeDirectory(folder, mode: 0o700)
            try FileSystem.syncParent(of: folder)
        }
        let sealed = try seal.seal(grant, number: AccessSeal.number(name))
        try FileSystem.write(sealed, to: "\(folder)/\(name)", mode: 0o600)
    }

    /// Removes one, durably.
    package func remove(_ name: Identifier) throws {
        // An operator may have taken the folder away.
        guard FileSystem.exists(folder) else { return }
        try FileSystem.remove("\(folder)/\(name)")
    }
}
