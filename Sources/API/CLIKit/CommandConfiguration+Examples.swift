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
}
