package import CairnKit
import Glibc

extension HostingFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .operators: [GuestCommand.self]
    ]
}

struct GuestCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "guest", "Host the nodes of members that have no server.",
        discussion: """
            The host holds each guest's keys, so it can read the guest's records and sign for it. \
            See docs/operations/hosting.md.
            """, examples: "list", "link valle --data /var/lib/cairn",
        subcommands: [
            GuestAddCommand.self, List.command, Link.self, Stop.command, Start.command,
            GuestHandOverCommand.self, Remove.command,
        ])

    /// Options of the commands that work on a guest's files.
    struct Local: ParsableArguments {
        @Argument(help: "The guest's short name: lower-case letters, digits and hyphens.")
        var name: String
        @Option(help: "The host's data directory.") var data = "./data"

        /// Refuses other users, whose files the node could not read.
        func host() throws -> DataDirectory {
            var folder = stat()
            guard stat(data, &folder) != 0 || folder.st_uid == geteuid() else {
                throw CommandFailure.usage(
                    "\(data) belongs to another user",
                    hint: "run this as the node's user, for example with sudo -u cairn")
            }
            try CommandFailure.telling { try DataDirectory(data).requireGenesis() }
            return DataDirectory(data)
        }
    }

    /// Options of the commands that ask the host's node.
    struct Remote: ParsableArguments {
        @Argument(help: "The guest's short name.") var name: String

        func call(_ route: Route<NoBody, GuestReport.Entry>, saying: String? = nil) throws
            -> PrintedCall
        {
            try route.call(name).printing { ["\($0.name): \(saying ?? $0.state.rawValue)"] }
        }
    }

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "guest list", "List the guests with their state and usage.", examples: "", "--json")

        func call() throws -> PrintedCall {
            try GuestRoutes.list.call().printing(nothing: "no guests") { report in
                guard !report.guests.isEmpty else { return [] }
                let head = ["Guest", "Member", "State"] + GuestReport.Entry.columns
                let rows = report.guests.map { guest in
                    ([guest.name, guest.memberName, guest.state.rawValue] + guest.figures)
                        .map { $0 ?? "-" }
                }
                let notes = report.guests.compactMap { guest in
                    guest.note.map { "\(guest.name): \($0)" }
                }
                return TextTable.lines([head] + rows, figuresFrom: 3) + ["", report.summary] + notes
            }
        }
    }

    struct Link: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "guest link", "Print a login link for a guest's first administrator.",
            discussion: "It works once, within ten minutes, and opens the guest's checklist.",
            examples: "valle --data /var/lib/cairn")

        @OptionGroup var local: Local
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let guest = try CommandFailure.telling { try Guest.named(local.name, of: local.host()) }
            let settings = try CommandFailure.telling { try guest.settings() }
            let url = Guest.url(settings)
            // A certificate fits only the public name.
            let isPlain = settings["tlsCertificate"]?.string == nil
            let near = isPlain ? "http://\(settings["listen"]?.string ?? "")" : url
            guard guest.shouldRun, FileSystem.exists(guest.data.genesis),
                let server = HTTPURL(base: near)
            else {
                throw CommandFailure.usage(
                    "\(guest.name) is not admitted yet, or not running here",
                    hint: "cairn guest list shows its state")
            }
            let wallet = try ServerOptions.openWallet(guest.data.administratorWallet)
            let path = try await CairnHTTPClient.with(server: server, credentials: .wallet(wallet))
            {
                try await $0.answer(to: .untyped(.init(.post, "/console/links")))["path"]?.string
            }
            guard let path else { throw ClientError.unexpected(what: "it contains no link") }
            let link = "\(url)/setup\(path.drop { $0 != "#" })"
            if output.json { Output.report(["link": link]) } else { Output.line(link) }
        }
    }

    struct Stop: RouteCommand {
        static let configuration = CommandConfiguration(
            "guest stop", "Stop a guest's node until it is started again.", examples: "valle")

        @OptionGroup var remote: Remote

        func call() throws -> PrintedCall { try remote.call(GuestRoutes.stop) }
    }

    struct Start: RouteCommand {
        static let configuration = CommandConfiguration(
            "guest start", "Start a stopped guest's node.", examples: "valle")

        @OptionGroup var remote: Remote

        func call() throws -> PrintedCall { try remote.call(GuestRoutes.start) }
    }

    struct Remove: RouteCommand {
        static let configuration = CommandConfiguration(
            "guest remove", "Delete a guest that has moved or was never admitted.",
            examples: "valle")

        @OptionGroup var remote: Remote

        func call() throws -> PrintedCall { try remote.call(GuestRoutes.remove, saying: "removed") }
    }
}
