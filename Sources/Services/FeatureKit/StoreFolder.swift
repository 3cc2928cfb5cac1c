import AccessAudit
package import LedgerCore
import NodeSupport
import Synchronization

/// The encrypted files of a ``FeatureStore``, as verification, backups and replicas see them.
package final class StoreFolder: Sendable {
    /// Stores are for small values; whatever is large belongs in the vault.
    package static let valueBytesMax = 4 << 20
    /// With salt, nonce and tag.
    private static let fileBytesMax = valueBytesMax + 44

    /// What its feature declared.
    package let declaration: StoreDeclaration
    let path: String
    private let seal: AccessSeal
    /// `nil` for the kinds whose files may vanish.
    private let inventory: StoreInventory?
    private let changes = Atomic<UInt64>(0)
    /// The files that a read has found damaged.
    private let damaged = Mutex(Set<Identifier>())
    /// Locked during a change, so that replicas get changes in the order of the disk.
    private let mirror = Mutex<(any StoreMirror)?>(nil)

    /// The folder is created with its first file.
    init(_ declaration: StoreDeclaration, in directory: DataDirectory, _ identity: NodeIdentity) {
        self.declaration = declaration
        path = "\(directory.path)/\(declaration.path)"
        seal = AccessSeal(identity)
        inventory =
            [.local, .legacy].contains(declaration.kind)
            ? nil : StoreInventory(of: declaration, in: directory)
    }

    var revision: UInt64 { changes.load(ordering: .acquiring) }

    /// Of the files that were found damaged, how many have not been repaired since.
    var damagedCount: Int {
        for name in damaged.withLock({ $0 }) {
            do { _ = try open(name) } catch { continue }
            damaged.withLock { _ = $0.remove(name) }
        }
        return damaged.withLock { $0.count }
    }

    /// The names of its files, sorted, with those that are lost.
    package func names() throws -> [Identifier] {
        Set(try Identifier.files(in: path) + (inventory?.names() ?? [])).sorted()
    }

    /// Adds the files to the inventory that it lacks.
    func completeInventory() throws {
        guard let inventory else { return }
        try mirror.withLock { _ in try Identifier.files(in: path).forEach(inventory.add) }
    }

    /// A file as it is on disk, once it was seen to decrypt; `nil` if there is none.
    ///
    /// - Throws: `NodeError.damaged`, which names the file.
    package func verifiedFile(_ name: Identifier) throws -> [UInt8]? { try open(name)?.file }

    func read(_ name: Identifier) throws -> [UInt8]? { try open(name)?.content }

    private func open(_ name: Identifier) throws -> (file: [UInt8], content: [UInt8])? {
        let file: [UInt8]
        guard !FileSystem.isAbsent("\(path)/\(name)") else {
            if isLost(name) { throw damage(name, "is missing") }
            return nil
        }
        do {
            file = try FileSystem.read("\(path)/\(name)", limitBytes: StoreFolder.fileBytesMax)
        } catch {
            // It was removed meanwhile.
            if FileSystem.isAbsent("\(path)/\(name)") { return nil }
            throw damage(name, "cannot be read")
        }
        do { return (file, try seal.open(file, number: AccessSeal.number(name))) } catch {
            throw damage(name)
        }
    }

    /// Looks at the inventory before and after, since the value may be written or removed now.
    private func isLost(_ name: Identifier) -> Bool {
        guard let inventory else { return false }
        return inventory.has(name) && FileSystem.isAbsent("\(path)/\(name)") && inventory.has(name)
    }

    /// Callers of the API see this too, so it does not say where the data directory is.
    func damage(_ name: Identifier, _ fault: String = "is damaged") -> NodeError {
        damaged.withLock { _ = $0.insert(name) }
        let entry = inventory.map { " and \($0.relativePath)/\(name)" } ?? ""
        let repair =
            declaration.isBackedUp
            ? "restore a backup into a new directory and copy that file from there; without a "
                + "backup, delete the file\(entry), which loses what it held"
            : "delete that file, which loses what it held"
        return NodeError(
            .damaged, "the file \(declaration.path)/\(name) in the data directory \(fault)",
            hint: repair)
    }

    /// Replaces a file with what `content` gives, or removes it for `nil`.
    func change(_ name: Identifier, to content: () throws -> [UInt8]?) throws {
        try mirror.withLock { mirror in
            let file = try content().map { try encrypted($0, as: name) }
            // A replica may remove files, because the primary erases the same ones.
            if file != nil, declaration.kind == .shared, mirror?.isPrimary == false {
                throw NodeError(
                    .unavailable, "this node is a replica; nothing was stored",
                    hint: "use the member's primary node; /readyz shows each node's role")
            }
            try put(file, as: name)
            mirror?.note(file: file, named: name, in: declaration)
        }
    }

    private func encrypted(_ content: [UInt8], as name: Identifier) throws -> [UInt8] {
        precondition(declaration.kind != .legacy, "\(declaration.path) is only read and removed")
        guard content.count <= StoreFolder.valueBytesMax else {
            throw NodeError(
                .tooLarge,
                "a value for \(declaration.path) exceeds \(StoreFolder.valueBytesMax) bytes")
        }
        return try seal.seal(content, number: AccessSeal.number(name))
    }

    /// At a replica: takes over the primary's file, or its removal.
    package func follow(file: [UInt8]?, named name: Identifier) throws {
        try mirror.withLock { _ in try put(file, as: name) }
    }

    /// At the primary: takes over another node's file, unless there is one of that name.
    package func adopt(file: [UInt8], named name: Identifier) throws {
        _ = try seal.open(file, number: AccessSeal.number(name))
        try mirror.withLock { mirror in
            guard FileSystem.isAbsent("\(path)/\(name)") else { return }
            try put(file, as: name)
            mirror?.note(file: file, named: name, in: declaration)
        }
    }

    private func put(_ file: [UInt8]?, as name: Identifier) throws {
        defer { changes.add(1, ordering: .releasing) }
        if file == nil { try inventory?.remove(name) }
        if FileSystem.isAbsent(path) {
            guard file != nil else { return }
            try FileSystem.makeDirectory(path, mode: 0o700)
            try FileSystem.syncParent(of: path)
        }
        guard let file else { return try FileSystem.remove("\(path)/\(name)") }
        try FileSystem.write(file, to: "\(path)/\(name)", mode: 0o600)
        inventory?.add(name)
    }

    func removeLegacy() throws {
        precondition(declaration.kind == .legacy, "\(declaration.path) is in use")
        guard !FileSystem.isAbsent(path) else { return }
        defer { changes.add(1, ordering: .releasing) }
        // One by one, because `removeTree` reports no failure.
        for name in try FileSystem.names(in: path) { try FileSystem.remove("\(path)/\(name)") }
        FileSystem.removeTree(path)
        try FileSystem.syncParent(of: path)
    }

    /// Passes all later changes to replicas.
    package func attach(_ mirror: (any StoreMirror)?) { self.mirror.withLock { $0 = mirror } }
}

/// Passes the changes of stores to a member's replicas.
package protocol StoreMirror: Sendable {
    /// Also true of a member's only node.
    var isPrimary: Bool { get }
    /// Called after a file was written, or with `nil` removed.
    func note(file: [UInt8]?, named name: Identifier, in store: StoreDeclaration)
}
