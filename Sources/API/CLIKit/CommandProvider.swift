package import ArgumentParser
package import Contracts
package import NodeSupport

/// A feature with commands.
package protocol CommandProvider: Feature {
    /// Its top-level commands, by the heading of `cairn --help` under which they stand.
    static var commands: [CommandAudience: [any ParsableCommand.Type]] { get }
}

/// Whom a command is for: the headings of `cairn --help` and of docs/reference/cli.md, in order.
package enum CommandAudience: String, Sendable, CaseIterable {
    case clinicians = "Records"
    case pharmaciesAndInsurers = "Drugs and insurance"
    case researchers = "Research and public health"
    case privacy = "Privacy"
    case auditors = "Verification"
    case administrators = "Identity"
    case members = "Network"
    case operators = "Operations"
}

/// What this program consists of.
package enum Installation {
    /// The software's version, defined only here. `--version`, the server's discovery documents and
    /// contract activations use it.
    package static let release = "0.9.0"

    #if QUICK_BUILD
        /// Whether most of the program is unoptimised, as `make run` and `make test` build it.
        package static let isQuickBuild = true
    #else
        package static let isQuickBuild = false
    #endif

    /// What `serve` and `bench` say if this is a quick build.
    package static let quickBuildWarning =
        "this is a quick build, several times slower than the one that `make build` makes"

    /// The features of the running command. The argument parser makes commands without arguments,
    /// so `CommandRun` binds them here.
    @TaskLocal package static var current: [any Feature.Type] = []

    /// The contracts of those features.
    package static var contracts: ContractRegistry { current.contracts }

    /// The commands of these features, grouped for the help.
    package static func commandGroups(of features: [any Feature.Type]) -> [CommandGroup] {
        let providers = features.all((any CommandProvider.Type).self)
        return CommandAudience.allCases.map { audience in
            CommandGroup(
                name: audience.rawValue,
                subcommands: providers.flatMap { $0.commands[audience] ?? [] })
        }
    }
}
