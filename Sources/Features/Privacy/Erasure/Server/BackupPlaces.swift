package import CairnKit
import FoundationEssentials
import Glibc

/// `DIR/backups`: the paths of this node's backups, one per line. Erasures are recorded in each
/// backup, so that restoring an older one does not bring erased records back.
package struct BackupPlaces {
    private let directory: DataDirectory

    private static let bytesMax = 1 << 20
    /// The folder of `removals`, within that of the erasures' receipts.
    static let removalsName = "removals"

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// The backups' absolute paths, including those of backups that never finished.
    package var paths: [String] {
        get throws {
            if FileSystem.isAbsent(directory.backups) { return [] }
            let bytes = try FileSystem.read(
                directory.backups, limitBytes: BackupPlaces.bytesMax)
            return String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        }
    }

    /// The receipts of removals, which are kept only to tell these backups. They are many, so they
    /// lie apart from the receipts that backups and replicas copy.
    var removals: ReceiptFolder {
        ReceiptFolder(path: "\(directory.erasures)/\(Self.removalsName)")
    }

    /// Remembers the folder of a backup.
    func note(_ target: String) throws {
        guard let resolved = realpath(target, nil) else { return }
        defer { free(resolved) }
        let path = String(cString: resolved)
        let known = try paths
        guard !known.contains(path), !path.contains("\n") else { return }
        try write(known + [path])
    }

    /// Stops waiting for a backup that no longer exists.
    package func forget(_ path: String) throws { try write(try paths.filter { $0 != path }) }

    private func write(_ paths: [String]) throws {
        guard !paths.isEmpty else { return try FileSystem.remove(directory.backups) }
        let text = paths.map { $0 + "\n" }.joined()
        try FileSystem.write(Array(text.utf8), to: directory.backups, mode: 0o600)
    }

    /// The backups that lack receipts after `tell`.
    struct Untold {
        /// Not at their path, such as on an unplugged disk.
        var away: [String] = []
        /// There, but a write failed.
        var failed: [String] = []
    }

    /// Copies erasure receipts to the backups that lack them.
    ///
    /// They are signed with the node's first signing key, which every key backup contains.
    ///
    /// - Parameter news: the newest receipt, and one that was told before together with all older
    ///   ones. A backup that has the latter gets only the former.
    func tell(_ identity: NodeIdentity, _ news: (newest: Digest, told: Digest)?) throws -> Untold {
        var untold = Untold()
        for path in try paths {
            // Up to 0.8.0, a backup had its content in `objects`.
            if !FileSystem.exists(path + "/periodic"), !FileSystem.exists(path + "/objects") {
                untold.away.append(path)
            } else if try !tell(path, identity, news) {
                untold.failed.append(path)
            }
        }
        return untold
    }

    /// - Returns: whether every copy succeeded.
    private func tell(
        _ path: String, _ identity: NodeIdentity, _ news: (newest: Digest, told: Digest)?
    ) throws -> Bool {
        let first = SigningKey.ed25519(identity.keys.firstStamp)
        let folder = ErasedSince(path).folder
        let only = news.flatMap { FileSystem.exists("\(folder)/\($0.told)") ? $0.newest : nil }
        var hasToldAll = true
        func attempt(_ body: () throws -> Void) {
            do { try body() } catch {
                FailureLog.note("copying an erasure receipt to a backup", error)
                hasToldAll = false
            }
        }
        attempt { try ReceiptSigners(path, identity).add() }
        for source in [ReceiptFolder(path: directory.erasures), removals] {
            for id in try only.map({ [$0] }) ?? source.ids()
            where !FileSystem.exists("\(folder)/\(id)") {
                guard var receipt = try source.read(id)?.unchecked else { continue }
                // Another node of the member may have been the primary.
                receipt.node = identity.node.bytes.field
                let signed = try WireSignedReceipt(receipt, signingWith: first)
                attempt { try FileSystem.writePrivate(Wire.encode(signed), to: "\(folder)/\(id)") }
            }
        }
        return hasToldAll
    }
}
