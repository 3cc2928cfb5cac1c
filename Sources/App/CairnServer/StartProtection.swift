import CairnKit

/// Protects a node's keys at the first start from which others can reach it.
///
/// A node of 0.8.0 is left as it is, since copies of its folder may be its only backup.
struct StartProtection {
    /// Who can reach a node.
    enum Reach {
        case thisMachine
        /// It listens beyond loopback, but for a container's port on `http://localhost`.
        case publishedPort
        case others
    }

    /// With the source of the passphrase.
    private(set) var directory: DataDirectory

    /// Finds the passphrase. A new one is written only when the keys are.
    ///
    /// - Throws: `CommandFailure` with status 2 if there is no safe place for one.
    init(_ directory: DataDirectory, reach: Reach) throws {
        self.directory = directory
        let isNew =
            FileSystem.isAbsent(directory.genesis) && FileSystem.isAbsent(directory.membership)
        // Opening the node reports a key file that cannot be read.
        guard isNew || (try? directory.keysFile.protection()) == .file else { return }
        let isDue =
            (isNew || FileSystem.exists(directory.protectionDeferred))
            && (reach != .thisMachine || directory.secretFile != nil)
        // The Debian package sets this for a new node.
        guard isDue || Environment.value("CAIRN_PROTECT_KEYS") == "1" else { return }
        if let file = directory.secrets.path {
            guard !Placement.isInside(file, directory.path) else {
                throw CommandFailure.usage(
                    "\(file) is in the data directory, so every copy of that would open the keys",
                    hint: "move the passphrase elsewhere")
            }
            self.directory.newKeysProtection = .passphrase(.standard)
        } else if let folder = try Self.secretsFolder(for: directory) {
            self.directory.secrets = .generated(at: "\(folder)/\(Identifier.random()).passphrase")
            self.directory.newKeysProtection = .passphrase(.minimum)
        } else if reach != .publishedPort {
            throw CommandFailure.usage(
                "others can reach this node, so its keys need a passphrase, and this user has no "
                    + "lasting home folder outside the data directory to keep one in",
                hint: "write one with `umask 077; head -c 32 /dev/urandom | base64 > FILE`, and "
                    + "add --secrets-from FILE; in a container, mount it as a secret")
        }
    }

    /// `cairn` in the user's configuration folder, unless that is copied with the data or could be
    /// lost before it.
    private static func secretsFolder(for directory: DataDirectory) throws -> String? {
        let home = Environment.value("HOME").flatMap { FileSystem.exists($0) ? $0 : nil }
        guard let base = Environment.value("XDG_CONFIG_HOME") ?? home.map({ $0 + "/.config" })
        else { return nil }
        let folder = base + "/cairn"
        guard !Placement.isInside(folder, directory.path),
            try !Placement.mayVanish(folder, before: directory.path),
            (try? FileSystem.makeDirectory(folder, mode: 0o700)) != nil
        else { return nil }
        return folder
    }

    /// Protects the keys of an open node that had them already.
    func protectKeys(_ logger: Logger) throws {
        guard directory.newKeysProtection != .file else { return }
        if try directory.keysFile.protection() == .file {
            _ = try directory.protectKeys(
                as: directory.newKeysProtection, new: directory.secrets, remembersFile: true)
        }
        logger.notice(
            "the node's keys are encrypted, and need this passphrase or the recovery sheet",
            metadata: ["file": "\(directory.secrets.path ?? "")"])
    }

    /// Lets the recovery sheet open the keys. Call it once the backup has chosen its key.
    func prepareRecovery(of node: CairnNode, _ logger: Logger) throws {
        let sheet = RecoverySheet(directory)
        // A running node learns of a new protection only after a moment.
        try sheet.cover(
            directory.newKeysProtection == .file ? node.identity.opened : directory.openKeys())
        guard sheet.isUnsaved else { return }
        logger.warning(
            "save the recovery sheet off this machine, under Setup or with `cairn secrets sheet`")
    }
}

extension StartProtection.Reach {
    /// - Parameter others: the listeners for other nodes and devices.
    init(_ plan: ListenerOptions.Plan, others: [ListenAddress?]) {
        if let url = plan.publicURL {
            self = url.hasPrefix("https:") ? .others : .publishedPort
        } else {
            self = others.contains { $0?.isLoopback == false } ? .others : .thisMachine
        }
    }
}
