import Glibc
import LedgerCore
import NodeSupport

/// The names that a store's folder should have, as empty files in `DIR/inventory/STORE`. It tells
/// a lost file from a value that was removed.
///
/// A name is added after its file is durable and removed before it, so a crash can only leave a
/// file without an entry. Each start adds those, and the ones from a backup or an earlier release.
struct StoreInventory: Sendable {
    /// Relative to the data directory.
    let relativePath: String
    private let root: String
    private let path: String

    init(of store: StoreDeclaration, in directory: DataDirectory) {
        relativePath = "inventory/\(store.path)"
        root = directory.path + "/inventory"
        path = "\(directory.path)/\(relativePath)"
    }

    func names() throws -> [Identifier] { try Identifier.files(in: path) }

    func has(_ name: Identifier) -> Bool { FileSystem.exists("\(path)/\(name)") }

    /// Neither syncs nor fails: a full disk must not stop a start, and the next one adds the name.
    func add(_ name: Identifier) {
        guard !has(name) else { return }
        for folder in [root, path] { mkdir(folder, 0o700) }
        let file = open("\(path)/\(name)", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        if file >= 0 { close(file) }
    }

    func remove(_ name: Identifier) throws {
        if !FileSystem.isAbsent("\(path)/\(name)") { try FileSystem.remove("\(path)/\(name)") }
    }
}

extension Identifier {
    /// Those that name files in a folder, sorted; none if there is no such folder.
    static func files(in folder: String) throws -> [Identifier] {
        guard !FileSystem.isAbsent(folder) else { return [] }
        return try FileSystem.names(in: folder).compactMap { Identifier(hex: $0) }
    }
}
