import ArgumentParser
import CLIKit
import Identity
import NodeSupport

/// `cairn secrets sheet`
struct SecretsSheetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "secrets sheet", "Save the node's recovery sheet, which it hands out only once.",
        discussion: """
            The sheet opens the continuous backup, and the node's keys if their passphrase or \
            token is lost. Print the file or move it off this machine, and keep it apart from the \
            backup. The node deletes its own copy.
            """, examples: "--data ./data --out ../recovery.key")

    @Option(help: "The node's data directory.") var data = "./data"
    @Option(help: "The file to create, outside the data directory.") var out: String
    @OptionGroup var keys: KeyOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let directory = keys.directory(data)
        try SecretsCommand.check(directory)
        guard !Placement.isInside(out, data), try !Placement.mayVanish(out, before: data) else {
            throw CommandFailure.usage(
                "\(out) is in the data directory, in memory or in a container's own file system",
                hint: "choose a folder that lasts, or save the sheet in the console, under Setup")
        }
        let sheet = RecoverySheet(directory)
        guard let key = try sheet.unsavedKey(directory.openKeys().keys) else {
            throw CommandFailure.usage(
                "this node has no unsaved recovery sheet",
                hint: "to replace a lost one, see docs/operations/node-keys.md")
        }
        try key.write(to: out)
        try sheet.noteSaved()
        output.tell(
            "\(out) is now the only copy: print it, or move it off this machine", [("file", out)])
    }
}
