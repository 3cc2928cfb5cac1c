import ArgumentParser

/// The text of `cairn --help`: the names of all commands by group, on one screen.
enum CommandOverview {
    private static let columns = 5

    static func text(_ root: CommandConfiguration) -> String {
        let groups = root.groupedSubcommands.filter { !$0.subcommands.isEmpty }
        let width = root.subcommands.map { $0._commandName.count }.max() ?? 0
        let listing = groups.map { group in
            let names = group.subcommands.map { $0._commandName }.sorted()
            let rows = stride(from: 0, to: names.count, by: columns).map {
                Array(names[$0...].prefix(columns))
            }
            let lines = TextTable.lines(rows, widthsMin: Array(repeating: width, count: columns))
            return (["\(group.name):"] + lines).joined(separator: "\n  ")
        }
        let usage = """
            USAGE:
              cairn COMMAND [OPTIONS]
              cairn COMMAND --help     Show a command's options and examples.
              cairn help               List all commands with a summary of each.
              cairn --version          Show the version.
            """
        return ([root.abstract, usage] + listing + [root.discussion]).joined(separator: "\n\n")
    }
}
