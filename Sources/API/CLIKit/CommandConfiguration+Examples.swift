package import ArgumentParser

extension CommandConfiguration {
    /// A command whose help ends with examples and the exit codes.
    package init(
        commandName: String, abstract: String, discussion: String = "", examples: String,
        subcommands: [any ParsableCommand.Type] = [],
        defaultSubcommand: (any ParsableCommand.Type)? = nil
    ) {
        self.init(
            commandName: commandName, abstract: abstract,
            discussion: discussion + CommandStatus.discussion(examples: examples),
            subcommands: subcommands, defaultSubcommand: defaultSubcommand)
    }

    /// The short form, for examples that all begin with the command itself.
    ///
    /// - Parameters:
    ///   - words: what follows `cairn`, such as `claim list`. The last is the command's name.
    ///   - discussion: a blank line follows it, unless it ends with a line break of its own.
    ///   - examples: what follows these words in each example.
    package init(
        _ words: String, _ abstract: String, discussion: String = "", examples: String...,
        subcommands: [any ParsableCommand.Type] = [],
        defaultSubcommand: (any ParsableCommand.Type)? = nil, aliases: [String] = []
    ) {
        let lines = examples.map { "  cairn \(words)" + ($0.isEmpty ? "" : " \($0)") }
        let gap = discussion.isEmpty || discussion.hasSuffix("\n") ? "" : "\n\n"
        self.init(
            commandName: words.split(separator: " ").last.map(String.init), abstract: abstract,
            discussion: discussion + gap
                + CommandStatus.discussion(examples: lines.joined(separator: "\n")),
            subcommands: subcommands, defaultSubcommand: defaultSubcommand, aliases: aliases)
    }
}
