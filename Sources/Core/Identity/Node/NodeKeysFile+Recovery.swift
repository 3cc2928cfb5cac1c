import Crypto
import FoundationEssentials

/// A second copy of the root secret is encrypted to the recovery key, so that a lost passphrase or
/// token loses no data.
extension NodeKeysFile {
    private static let recoveryContext = Array("node-keys-root".utf8)

    /// The file with that copy.
    package var recoveryPath: String { path + ".recovery" }

    /// Lets the private half of `key` open the keys. Does nothing if they are unprotected.
    package func allowRecovery(of opened: Opened, by key: OfflinePublicKey) throws {
        guard let root = opened.root else { return }
        let sealed = try EscrowSeal.seal(
            root.key.withUnsafeBytes { [UInt8]($0) }, to: key.key, context: Self.recoveryContext)
        try SecretFile.write(sealed, to: recoveryPath, overwrite: true)
    }

    func recoveredRoot(of keys: SealedKeys, with key: OfflineKey) throws -> SymmetricKey {
        let sealed = try SecretFile.read(recoveryPath)
        guard let root = EscrowSeal.open(sealed, with: key.key, context: Self.recoveryContext),
            try keys.open(SymmetricKey(data: root), path: path) != nil
        else {
            throw KeyFileError(
                .wrongPassphrase, path: path, "cannot be decrypted with this recovery key",
                hint: "use this node's recovery sheet, or restore a backup")
        }
        return SymmetricKey(data: root)
    }
}
