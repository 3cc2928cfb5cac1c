package import CairnKit
import FoundationEssentials
import Glibc

/// `DIR/backups`: where backups of this node lie, a path a line. What is erased is told there, so
/// that a restore of an older copy does not bring it back.
package struct BackupPlaces {
    private let directory: DataDirectory

    private static let bytesMax = 1 << 20

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// Absolute, including those of backups that never finished.
    package var paths: [String] {
        get throws {
            if FileSystem.isAbsent(directory.backups) { return [] }
            let bytes = try FileSystem.read(
                directory.backups, limitBytes: BackupPlaces.bytesMax)
            return String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        }
    }

    /// Remembers the folder of a backup.
    func note(_ target: String) throws {
        guard let resolved = realpath(target, nil) else { return }
        defer { free(resolved) }
        let path = String(cString: resolved)
        defer { giveToNode(path) }
        let known = try paths
        guard !known.contains(path), !path.contains("\n") else { return }
        let text = (known + [path]).map { $0 + "\n" }.joined()
        try FileSystem.write(Array(text.utf8), to: directory.backups, mode: 0o600)
    }

    /// Root may make a backup of another user's node: that one has to read where it lies, and to
    /// tell it what is erased.
    private func giveToNode(_ target: String) {
        var node = stat()
        var backup = stat()
        guard geteuid() == 0, stat(directory.path, &node) == 0, node.st_uid != 0,
            stat(target, &backup) == 0
        else { return }
        let erased = ErasedSince(target).folder
        mkdir(erased, 0o700)
        for path in [directory.backups, erased] { lchown(path, node.st_uid, node.st_gid) }
        // Others pass through to that folder, and see no other.
        chmod(target, backup.st_mode & 0o7777 | 0o011)
    }

    /// Copies receipts to the backups that lack them. One that is away now is told with the next
    /// erasure, or by whoever copies the certificate there (docs/guides/erasure.md).
    ///
    /// They go there under the node's first stamp key, which the keys of every backup know.
    func tell(_ receipts: ReceiptFolder, _ identity: NodeIdentity) throws {
        let first = SigningKey.ed25519(identity.keys.firstStamp)
        let own = try receipts.ids()
        for path in try paths where FileSystem.exists(path + "/objects") {
            let folder = ErasedSince(path).folder
            let known: Set<String>? = FailureLog.attempt("listing a backup's erasure receipts") {
                try FileSystem.makeDirectory(folder, mode: 0o700)
                return Set(try FileSystem.names(in: folder))
            }
            for id in own where known?.contains("\(id)") != true {
                guard var receipt = try receipts.read(id)?.unchecked else { continue }
                // Another node of the member may have been the primary.
                receipt.node = identity.node.bytes.field
                let signed = try WireSignedReceipt(receipt, signingWith: first)
                FailureLog.attempt("copying an erasure receipt to a backup") {
                    try FileSystem.write(Wire.encode(signed), to: "\(folder)/\(id)", mode: 0o600)
                }
            }
        }
    }
}

/// `TARGET/erased`: what was erased since a backup was made, as receipts or certificates of the
/// node that it is of.
struct ErasedSince {
    let folder: String

    init(_ target: String) { folder = target + "/erased" }

    /// Destroys the keys of what was erased in a folder that is being restored, and notes for its
    /// node that it will not find them.
    ///
    /// - Parameter node: whose folder it is.
    func replay(in draft: DataDirectory, of node: Data) throws {
        if FileSystem.isAbsent(folder) { return }
        let keys = try NodeKeys.read(draft.nodeKeys)
        let own = try keys.signingKeys(.stamp).map { try ParsedKey($0.publicKey()) }
        let receipts = ReceiptFolder(path: draft.erasures)
        var locators = Set<Identifier>()
        for name in try FileSystem.names(in: folder) {
            for receipt in try self.receipts("\(folder)/\(name)") {
                // Another member's holds nothing of this node's.
                guard let read = receipt.unchecked, read.node == node, let id = Digest(read.erasure)
                else { continue }
                guard own.contains(where: { (try? receipt.read(key: $0)) != nil }) else {
                    throw NodeError(
                        .conflict,
                        "the erasure receipt \(folder)/\(name) is signed with a newer node key "
                            + "than this key backup contains",
                        hint: "use a newer key backup; otherwise erased records would be restored")
                }
                // The ledger may name it already, in blocks that this copy has not.
                try receipts.keep(receipt, id)
                locators.formUnion(read.versions.compactMap { Identifier($0.locator) })
            }
        }
        guard !locators.isEmpty else { return }
        let keystore = try Keystore(
            path: draft.keyrings,
            keys: StorageKeys(root: keys.storageRoot, earlier: keys.earlierStorageRoots))
        defer { keystore.close() }
        try keystore.destroy(locators.sorted(), noting: nil) { _ in }
        try keystore.compactAndPurge()
        try receipts.keepRestored(locators.union(try receipts.readRestored()))
    }

    private func receipts(_ path: String) throws -> [WireSignedReceipt] {
        let bytes = try FileSystem.read(path, limitBytes: CertificateFile.bytesMax)
        if let certificate = try? CertificateFile.read(bytes) { return certificate.receipts }
        let receipt = try? Wire.decode(
            WireSignedReceipt.self, from: bytes, what: "receipt",
            limitBytes: CertificateFile.bytesMax)
        guard let receipt else {
            throw NodeError(
                .damaged, "\(path) is not a valid erasure receipt or certificate",
                hint: "without it, erased records could be restored; use another copy of the file")
        }
        return [receipt]
    }
}
