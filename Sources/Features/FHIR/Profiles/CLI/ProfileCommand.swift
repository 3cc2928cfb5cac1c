package import CairnKit

extension ProfilesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [ValidateCommand.self], .operators: [ProfileCommand.self],
    ]
}

struct ProfileCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "profile", "Manage FHIR packages and required profiles.",
        discussion: "`cairn load PACKAGE.tgz` installs a package. See docs/guides/profiles.md.",
        examples: "list", "require us-core-patient",
        subcommands: [List.command, Require.command, Unrequire.command, Uninstall.command])

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "profile list", "List installed packages and required profiles.",
            examples: "--available")

        @Flag(help: "List the profiles that can be required.") var available = false

        func call() throws -> PrintedCall {
            guard available else {
                return try ProfileRoutes.settings.call().printing {
                    $0.packageLines + $0.requirementLines
                }
            }
            return try ProfileRoutes.available.call().printing {
                TextTable.lines($0.profiles.map { [$0.type, $0.profile] })
            }
        }
    }

    struct Selection: ParsableArguments {
        @Argument(help: "Canonical URLs or their last parts, optionally with |VERSION.")
        var profiles: [String] = []
        @Flag(help: "The profiles that each resource declares in meta.profile.")
        var declared = false

        func call(_ route: Route<RequirementChange, ProfileSettings>) throws -> PrintedCall {
            guard declared || !profiles.isEmpty else {
                throw ValidationError("name a profile, or use --declared")
            }
            let change = RequirementChange(profiles: profiles, declared: declared)
            return try route.call(body: change).printing { $0.requirementLines }
        }
    }

    struct Require: RouteCommand {
        static let configuration = CommandConfiguration(
            "profile require", "Refuse FHIR writes that do not conform to a profile.",
            discussion: """
                Needs an administrator's wallet. With several profiles for one resource type, a \
                resource must conform to one of them.
                """, examples: "us-core-patient", "--declared")

        @OptionGroup var selection: Selection

        func call() throws -> PrintedCall { try selection.call(ProfileRoutes.require) }
    }

    struct Unrequire: RouteCommand {
        static let configuration = CommandConfiguration(
            "profile unrequire", "Stop requiring a profile.", examples: "us-core-patient")

        @OptionGroup var selection: Selection

        func call() throws -> PrintedCall { try selection.call(ProfileRoutes.unrequire) }
    }

    struct Uninstall: RouteCommand {
        static let configuration = CommandConfiguration(
            "profile uninstall", "Remove a FHIR package.", examples: "hl7.fhir.us.core")

        @Argument(help: "NAME, or NAME#VERSION if several versions are installed.")
        var package: String

        func call() throws -> PrintedCall {
            let call = try ProfileRoutes.uninstall.call(body: PackageName(package: package))
            return call.printing { _ in ["uninstalled \(package)"] }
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
