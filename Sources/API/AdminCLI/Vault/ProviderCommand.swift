import ArgumentParser
import CLIKit
import NodeSupport

/// `cairn vault provider`
struct ProviderCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "provider",
        abstract: "Add places for fragments, empty them, and take them out.",
        discussion: """
            Run it on the node's machine, as the node's user. It changes DIR/providers.json, which \
            a running node takes in at once.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn vault provider list
                          cairn vault provider add 7 --directory /disk7/cairn --jurisdiction DE
                          cairn vault provider drain 2
                          cairn vault provider remove 2
                        """),
        subcommands: [
            ProviderListCommand.self, ProviderAddCommand.self, ProviderDrainCommand.self,
            ProviderRemoveCommand.self,
        ])
}

/// `cairn vault provider list`
struct ProviderListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Ask a node for its providers, how they answered, and its last scrub.",
        discussion: CommandStatus.discussion(examples: "  cairn vault provider list"))

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        try await server.show("/api/v1/storage", output)
    }
}

/// Options of the commands that change a node's providers.
struct ProviderEditing: ParsableArguments {
    @Argument(help: "The provider's name.")
    var name: String

    @Option(help: "The node's data directory.")
    var data = "./data"

    @OptionGroup package var output: OutputOptions

    init() {}

    /// Changes the file, and says what is done.
    func edit(
        done: String, _ change: (ProvidersEdit) async throws -> Void
    ) async throws {
        do { try await change(ProvidersEdit(DataDirectory(data))) } catch let error as NodeError {
            throw CommandFailure(
                error.code == .unavailable ? .server : .usage, error.code.rawValue, error.message,
                hint: error.hint ?? "")
        }
        output.tell("\(name): \(done)", [("provider", name), ("done", done)])
    }
}

/// `cairn vault provider add`
struct ProviderAddCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Add a folder, a bucket or another member's node; new packs go there, too.",
        discussion: """
            A folder or a bucket is tried out first. docs/operations/storage.md says what the \
            options mean.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn vault provider add 7 --directory /disk7/cairn --jurisdiction DE
                          cairn vault provider add b --bucket c --endpoint URL --region fr-par
                        """))

    @OptionGroup package var editing: ProviderEditing

    @Option(help: "A folder; a relative path begins at the data directory.")
    var directory: String?

    @Option(help: "A bucket at an S3-compatible service.")
    var bucket: String?

    @Option(help: "The service's address.")
    var endpoint: String?

    @Option(help: "The service's region.")
    var region: String?

    @Option(help: "A folder in the bucket.")
    var prefix: String?

    @Option(help: "path or host: where the bucket stands in addresses.")
    var addressing: String?

    @Option(help: "The file with the account's key.")
    var credentials: String?

    @Option(help: "The https address of another member's node.")
    var peer: String?

    @Option(help: "That member's id.")
    var member: String?

    @Option(help: "hot, or cold for what nobody uses.")
    var tier: String?

    @Option(help: "Whose law reaches it: an ISO 3166-1 code such as DE.")
    var jurisdiction: String?

    init() {}

    func run() async throws {
        let settings: [(name: String, value: String?)] = [
            ("name", editing.name), ("directory", directory), ("bucket", bucket),
            ("endpoint", endpoint), ("region", region), ("prefix", prefix),
            ("addressing", addressing), ("credentials", credentials),
            ("peer", peer), ("member", member), ("tier", tier), ("jurisdiction", jurisdiction),
        ]
        try await editing.edit(done: "added") { file in
            try await file.add(
                settings.compactMap { setting in setting.value.map { (setting.name, $0) } })
        }
    }
}

/// `cairn vault provider drain`
struct ProviderDrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Move all fragments of a provider to the others, while the node works.",
        discussion: """
            Each fragment is durable elsewhere before it leaves; one that the provider does not \
            give is made from the others. There must be enough providers without this one: add \
            another first. The node goes on when this command is stopped.

            """
                + CommandStatus.discussion(examples: "  cairn vault provider drain 2"))

    @OptionGroup package var editing: ProviderEditing

    init() {}

    private static let pauseMilliseconds = 200
    /// After this no node runs, or it cannot take the file in.
    private static let waitSeconds = 15

    func run() async throws {
        let name = editing.name
        let progress = PercentDisplay(what: "of \(name) drained", isSilent: editing.output.json)
        var isDrained = false
        let (data, output) = (editing.data, editing.output)
        let file = ProvidersEdit(DataDirectory(data))
        try await editing.edit(done: "fragments leave it, and no new ones go there") {
            try $0.drain(name)
        }
        let end = ContinuousClock.now + .seconds(Self.waitSeconds)
        wait: while !isDrained {
            switch file.state(of: name) {
            case .drained: isDrained = true
            case .draining(let percent, _): progress.show("\(percent)")
            case .waiting: if ContinuousClock.now > end { break wait }
            }
            try await Task.sleep(for: .milliseconds(Self.pauseMilliseconds))
        }
        progress.clear()
        guard !output.json else { return }
        Output.line(
            isDrained
                ? "\(name): empty; `cairn vault provider remove \(name)` takes it out"
                : "\(name): no running node has begun yet; it does when it runs, and its log says "
                    + "what is in the way")
    }
}

/// `cairn vault provider remove`
struct ProviderRemoveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Take a provider out that was drained.",
        discussion: CommandStatus.discussion(examples: "  cairn vault provider remove 2"))

    @OptionGroup package var editing: ProviderEditing

    init() {}

    func run() async throws {
        let name = editing.name
        try await editing.edit(done: "removed") { try $0.remove(name) }
    }
}
