package import Vault

/// A file with the secret of a storage service.
package enum CredentialsFile {
    private static let bytesMax = 16 * 1024

    /// Its text. Throws `refused` if it is missing, or if others may read it.
    package static func read(_ path: String) throws(VaultError) -> String {
        guard let bytes = try Posix.read(path, sizeMax: bytesMax) else {
            throw .refused("the credentials file \(path) does not exist")
        }
        guard Posix.isPrivate(path) else {
            throw .refused("\(path) is accessible to other users; run chmod 600 on it")
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
