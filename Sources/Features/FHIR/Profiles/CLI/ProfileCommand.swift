package import ArgumentParser
package import CLIKit
import CairnClient
import NodeSupport

extension ProfilesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [ValidateCommand.self], .operators: [ProfileCommand.self],
    ]
}

/// `cairn profile`
struct ProfileCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "profile", "Manage FHIR packages and required profiles.",
        discussion: "`cairn load PACKAGE.tgz` installs a package. See docs/guides/profiles.md.",
        examples: "list", "require us-core-patient",
        subcommands: [List.self, Require.self, Unrequire.self, Uninstall.self])

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "profile list", "List installed packages and required profiles.",
            examples: "--available")

        @Flag(help: "List the profiles that can be required.")
        var available = false

        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            guard available else {
                return try await server.show(ProfileRoutes.settings.call(), output) {
                    $0.packageLines + $0.requirementLines
                }
            }
            try await server.show(ProfileRoutes.available.call(), output) {
                TextTable.lines($0.profiles.map { [$0.type, $0.profile] })
            }
        }
    }

    struct Selection: ParsableArguments {
        @Argument(help: "Canonical URLs or their last parts, optionally with |VERSION.")
        var profiles: [String] = []

        @Flag(help: "The profiles that each resource declares in meta.profile.")
        var declared = false

        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func send(to route: Route<RequirementChange, ProfileSettings>) async throws {
            guard declared || !profiles.isEmpty else {
                throw ValidationError("name a profile, or use --declared")
            }
            let change = RequirementChange(profiles: profiles, declared: declared)
            try await server.show(route.call(body: change), output) { $0.requirementLines }
        }
    }

    struct Require: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "profile require", "Refuse FHIR writes that do not conform to a profile.",
            discussion: """
                Needs an administrator's wallet. With several profiles for one resource type, a \
                resource must conform to one of them.
                """, examples: "us-core-patient", "--declared")

        @OptionGroup var selection: Selection

        func run() async throws { try await selection.send(to: ProfileRoutes.require) }
    }

    struct Unrequire: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "profile unrequire", "Stop requiring a profile.", examples: "us-core-patient")

        @OptionGroup var selection: Selection

        func run() async throws { try await selection.send(to: ProfileRoutes.unrequire) }
    }

    struct Uninstall: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "profile uninstall", "Remove a FHIR package.", examples: "hl7.fhir.us.core")

        @Argument(help: "NAME, or NAME#VERSION if several versions are installed.")
        var package: String

        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let call = try ProfileRoutes.uninstall.call(body: PackageName(package: package))
            try await server.show(call, output) { _ in ["uninstalled \(package)"] }
        }
    }
}

extension ProfileSettings {
    fileprivate var packageLines: [String] {
        guard !packages.isEmpty else { return ["no package is installed"] }
        return packages.flatMap { package in
            ["package \(package.id)"] + missing(for: package).map { "  missing dependency \($0)" }
        }
    }

    fileprivate var requirementLines: [String] {
        let lines =
            Dictionary(grouping: required, by: \.type).map { type, all in
                "\(type) must conform to " + all.map(\.profile).joined(separator: " or ")
            }.sorted() + (declared ? ["every resource must conform to its meta.profile"] : [])
        return lines.isEmpty ? ["no profile is required on write"] : lines
    }
}
