import CairnKit

/// A site file that may hold a password is backed up under the storage root key, which only the
/// backup of the keys has.
extension SiteFile {
    /// Room for the accounts of any hospital's staff.
    private static let secretBytesMax = 16 << 20
    /// What the encryption is bound to: no batch of audit events has this number.
    private static let number = UInt64.max - 1

    /// Its path in the backup's manifest.
    var backupName: String { isSecret ? name + ".encrypted" : name }

    /// `nil` if the site has no such file.
    func encrypted(in directory: DataDirectory, _ identity: NodeIdentity) throws -> [UInt8]? {
        let path = "\(directory.path)/\(name)"
        guard !FileSystem.isAbsent(path) else { return nil }
        let content = try FileSystem.read(path, limitBytes: SiteFile.secretBytesMax)
        return try AccessSeal(identity).seal(content, number: SiteFile.number)
    }

    /// Puts the file in the place of the encrypted one that a restore has brought.
    func decrypt(in draft: DataDirectory) throws {
        let path = "\(draft.path)/\(backupName)"
        guard isSecret, FileSystem.exists(path) else { return }
        let encrypted = try FileSystem.read(path, limitBytes: 2 * SiteFile.secretBytesMax)
        let content = try AccessSeal(try NodeIdentity.open(draft))
            .open(encrypted, number: SiteFile.number)
        try FileSystem.write(content, to: "\(draft.path)/\(name)", mode: 0o600)
        try FileSystem.remove(path)
    }
}
