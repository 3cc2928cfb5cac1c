import Backup
import CairnKit
import Glibc

/// The pages that let a node survive the loss of its machine.
struct RecoveryPages: RouteHandler {
    let context: RouteContext

    private var directory: DataDirectory { node.configuration.directory }

    /// `/setup/recovery`
    func sheet() async throws -> Response {
        try requireOperator()
        let sheet = RecoverySheet(directory)
        guard let key = try sheet.unsavedKey(node.identity.keys) else {
            throw NodeError(
                .conflict, "this node has no unsaved recovery sheet",
                hint: "to replace a lost one, see docs/operations/node-keys.md")
        }
        let text = String(decoding: key.bytes, as: UTF8.self)
        let address = call.origin
        let form = Form(
            "Recovery sheet", action: "/setup/recovery",
            fields: [
                Field(
                    "ending", "The last six characters of the digest line", isRequired: true,
                    hint: "Read them from your copy. The node then deletes its own.")
            ], button: "I have saved it", cancel: "/setup"
        ) { html in
            html.styleSheet("setup.css")
            html.element(
                "p",
                "Print this page or download the key. Keep it locked away, apart from the node "
                    + "at \(address) and its backup: with either, it opens every record.")
            html.element("pre", [("class", "command"), ("dir", "ltr")], text)
            html.element(
                "p",
                "To use it, put these five lines into a file, recovery.key, that only you can "
                    + "read. The first command restores a backup. The second sets a new passphrase "
                    + "if the node's own is lost.")
            html.command("cairn restore --from BACKUP --offline-key recovery.key --data NEWDIR")
            html.command(
                "cairn secrets protect --passphrase --secrets-from recovery.key --data DIR")
            let file = "data:application/octet-stream;base64," + Base64.encode(key.bytes)
            html.element("p", [("class", "buttons")]) { html in
                html.element(
                    "a", [("class", "button"), ("download", "recovery.key"), ("href", file)],
                    "Download")
            }
        }
        return try await answer(form: form) { values in
            guard let ending = values["ending"]?.lowercased(), ending.count == 6,
                text.contains("\(ending)\n-----END")
            else { throw FormError("ending", "These are not its last six characters.") }
            try sheet.noteSaved()
            return .saved(next: "/setup")
        }
    }

    /// `/setup/backup`
    func backup() async throws -> Response {
        try requireOperator()
        guard let choice = services.all(BackupChoice.self).first, choice.isOpen else {
            throw NodeError(
                .conflict, "this node has a backup already",
                hint: "to change its target, restart the node with --backup-to")
        }
        let field = Field(
            "folder", "Folder", isRequired: true,
            hint: "The full path, on the node's machine, of an empty folder on another disk or a "
                + "network share.")
        let form = Form(
            "Set up a backup", action: "/setup/backup", fields: [field], button: "Start the backup",
            cancel: "/setup")
        return try await answer(form: form) { values in
            // On a thread of its own, because a network mount can hang.
            let folder = try await withTaskExecutorPreference(SerialThread("cairn.doctor")) {
                try await checked(values["folder"] ?? "")
            }
            do {
                try await choice.choose(folder)
            } catch let error as NodeError where error.code == .conflict {
                throw FormError("folder", ConsolePage.sentence(error.message))
            } catch let failure as CommandFailure {
                throw FormError("folder", ConsolePage.sentence(failure.message))
            }
            return .saved(next: "/setup")
        }
    }

    /// A folder that exists is required, since a missing one may be a share that is not mounted.
    private func checked(_ text: String) async throws -> String {
        guard text.hasPrefix("/"), let folder = Machine.resolved(text),
            access(folder, W_OK) == 0, let names = try? FileSystem.names(in: folder)
        else {
            throw FormError("folder", "Give the full path of a folder that the node can write.")
        }
        guard !Placement.isInside(folder, directory.path),
            try Machine.disk(of: folder) != Machine.disk(of: directory.path)
        else { throw FormError("folder", "This folder is on the same disk as the records.") }
        guard !Placement.isContainerRoot(folder) else {
            throw FormError("folder", "This folder would be lost with the container. Use a volume.")
        }
        guard names.allSatisfy(["lost+found", "continuous"].contains) else {
            throw FormError("folder", "This folder has other files. Choose an empty one.")
        }
        return folder
    }

    /// The sheet and a backup together open every record without an audit event, so they are only
    /// for the person who set up the node's machine.
    private func requireOperator() throws {
        try requireNoQuery()
        let wallet = directory.administratorWallet
        guard FileSystem.exists(wallet), try caller.scope == nil,
            try WalletFile.read(wallet).person == caller.person
        else {
            throw NodeError(
                .conflict, "in the console, only the node's first administrator does this",
                hint: "on the node's machine, use the command that the checklist shows")
        }
    }
}
