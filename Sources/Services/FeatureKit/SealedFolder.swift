import AccessAudit
package import LedgerCore
package import NodeSupport

/// Small files named by identifiers and encrypted under the node's storage root key, for what can
/// be neither a record nor a ledger entry. They are not replicated.
package struct SealedFolder: Sendable {
    private let folder: String
    private let seal: AccessSeal

    /// Far more than a note, or than scopes that came in a URL of 16 KiB.
    private static let fileBytesMax = 256 * 1_024

    /// The folder is created with its first file.
    package init(_ folder: String, _ identity: NodeIdentity) {
        self.folder = folder
        seal = AccessSeal(identity)
    }

    /// The names of its files.
    package func names() throws -> [Identifier] {
        guard FileSystem.exists(folder) else { return [] }
        return try FileSystem.names(in: folder).compactMap { Identifier(hex: $0) }
    }

    /// A file's content; `nil` if it is missing or does not decrypt.
    package func read(_ name: Identifier) -> [UInt8]? {
        try? seal.open(
            FileSystem.read("\(folder)/\(name)", limitBytes: SealedFolder.fileBytesMax),
            number: AccessSeal.number(name))
    }

    /// Writes a file durably.
    package func write(_ content: [UInt8], as name: Identifier) throws {
        if !FileSystem.exists(folder) {
            try FileSystem.makeDirectory(folder, mode: 0o700)
            try FileSystem.syncParent(of: folder)
        }
        let sealed = try seal.seal(content, number: AccessSeal.number(name))
        try FileSystem.write(sealed, to: "\(folder)/\(name)", mode: 0o600)
    }

    /// Removes a file durably.
    package func remove(_ name: Identifier) throws {
        // An operator may have taken the folder away.
        guard FileSystem.exists(folder) else { return }
        try FileSystem.remove("\(folder)/\(name)")
    }
}
