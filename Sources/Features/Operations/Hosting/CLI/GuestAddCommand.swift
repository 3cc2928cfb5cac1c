import CairnKit
import Glibc

struct GuestAddCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "guest add", "Create a guest's node, which asks to join the network.",
        discussion: """
            Run this on the host's machine, as its node's user, with an administrator's wallet. \
            The host needs --peer-listen. The guest gets none of the host's settings. If its node \
            does not start, nothing is kept.
            """,
        examples: "valle --member Valle --listen localhost:8081",
        "valle --member 'Clínica del Valle' --config valle.json")

    @OptionGroup var local: GuestCommand.Local
    @Option(help: "The member's name, which cannot change after its admission.") var member: String
    @Option(help: "HOST:PORT on which the guest's node listens.") var listen: String?
    @Option(help: "The https URL for the guest's people, with a host name of its own.")
    var publicURL: String?
    @Option(help: "A file with more of the guest's settings, as for `cairn serve`. It is copied.")
    var config: String?
    @OptionGroup var invited: InvitedKind
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    /// Settings that the host makes itself, or that need a terminal.
    private static let reserved = ["data", "member", "join", "sample", "passphrase", "json"]
    /// How long a new node may take to send its join request.
    private static let startTime = Duration.seconds(60)

    func validate() throws {
        guard Name.isValid(local.name), !local.name.hasPrefix("-") else {
            throw ValidationError(
                "a guest's short name must be up to 64 lower-case letters, digits and hyphens")
        }
        guard MemberName(member) != nil, !member.allSatisfy(\.isWhitespace) else {
            throw ValidationError("--member is empty, is too long or has control characters")
        }
    }

    func run() async throws {
        let host = try local.host()
        let settings = try CommandFailure.telling { try self.settings(host) }
        try await server.withClient { client, _ in
            try await check(settings, at: client)
            let (url, invitation, _) = try await invited.invite(client)
            let guest = try CommandFailure.telling { try create(host, settings, url, invitation) }
            let entry = try await joinRequest(of: guest, client)
            guard !output.json else {
                return Output.report(["name": entry.name, "member": entry.member, "url": entry.url])
            }
            Output.line("\(member) has asked to join. \(entry.note ?? "")")
        }
    }

    private func settings(_ host: DataDirectory) throws -> JSONObject {
        var settings = try config.map(Guest.settings(in:)) ?? JSONObject()
        if let listen { settings["listen"] = .string(listen) }
        if let publicURL { settings["publicURL"] = .string(publicURL) }
        if let name = Self.reserved.first(where: { settings[$0] != nil }) {
            throw CommandFailure.usage(
                "a guest cannot have the setting \(name)", hint: "remove it from the file")
        }
        if let code = settings["jurisdiction"]?.string, code.wholeMatch(of: /[A-Z]{2}/) == nil {
            throw CommandFailure.usage(
                "\(code) is not a valid jurisdiction", hint: "write an ISO 3166-1 code such as DE")
        }
        let ports = Self.ports(settings)
        guard settings["listen"]?.string != nil, !ports.contains(0), Set(ports).count == ports.count
        else {
            throw CommandFailure.usage(
                "a guest needs a fixed port for each listener",
                hint: "for example --listen localhost:8081")
        }
        if settings["publicURL"]?.string == nil, let listen = settings["listen"]?.string,
            PublicURL.loopbackPort(listen[...]) == nil
        {
            throw CommandFailure.usage(
                "\(listen) is not localhost:PORT, so the guest needs a public URL",
                hint: "add --public-url https://HOST; passkeys need HTTPS")
        }
        for other in try Guest.all(of: host) {
            guard other.name != local.name else {
                throw CommandFailure.usage(
                    "there is already a guest \(other.name)", hint: "choose another short name")
            }
            // A guest that is stopped or joining has not opened its ports.
            if FileSystem.isAbsent(other.data.handedOver),
                let port = Self.ports(try other.settings()).first(where: ports.contains)
            {
                throw CommandFailure.usage(
                    "port \(port) belongs to the guest \(other.name)", hint: "choose another port")
            }
        }
        return settings
    }

    private static func ports(_ settings: JSONObject) -> [Int] {
        ["listen", "peerListen"].compactMap {
            settings[$0]?.string?.split(separator: ":").last.flatMap { Int($0) }
        }
    }

    /// `nil` for loopback, which is for trying things out.
    private static func hostName(_ url: String?) -> String? {
        guard let address = url.flatMap(HTTPURL.init(base:)),
            PublicURL.loopbackPort(address.authority[...]) == nil
        else { return nil }
        return address.bracketedHost
    }

    private func check(_ settings: JSONObject, at client: CairnHTTPClient) async throws {
        let guests = try await client.answer(to: GuestRoutes.list.call()).guests
        let own = try await client.answer(to: .get("/.well-known/cairn"))
        let taken = ([own["publicURL"]?.string] + guests.map(\.url)).compactMap(Self.hostName)
        if let name = Self.hostName(Guest.url(settings)), taken.contains(name) {
            throw CommandFailure.usage(
                "\(name) is already the host name of another member on this machine",
                hint: "give the guest its own: browsers share cookies and passkeys between ports")
        }
        let status = JSONValue(
            copying: try await client.answer(to: .get("/api/v1/network/status")))
        let names = (status["nodes"]?.items ?? []).map { $0["name"]?.string }
        guard !(names + guests.map(\.memberName)).contains(member) else {
            throw CommandFailure.usage(
                "there is already a member called \(member)", hint: "choose another --member")
        }
        if status["ordering"]?["kind"]?.string == "etcd", settings["peerListen"]?.string == nil {
            throw CommandFailure.usage(
                "on etcd ordering, a guest needs a peer port",
                hint: "set peerListen, and the guest's own credentials for etcd, in --config FILE")
        }
    }

    /// Creates the folder atomically, because the host's node starts every guest that it finds.
    private func create(
        _ host: DataDirectory, _ settings: JSONObject, _ url: String, _ invitation: Invitation
    ) throws -> Guest {
        let guest = Guest(name: local.name, path: "\(host.guests)/\(local.name)")
        let draft = Guest(name: guest.name, path: "\(guest.path).adding-\(getpid())")
        defer { FileSystem.removeTree(draft.path) }
        try FileSystem.writePrivate(
            PrettyJSON.format(try settings.parsed()), to: draft.configuration)
        _ = try Joining.begin(
            draft.data, url: url, invitation: invitation, member: member,
            jurisdiction: settings["jurisdiction"]?.string ?? "", passphrase: nil,
            nowMs: WallClock.nowMs())
        // It is part of the host's data directory, so the host's passphrase protects it.
        try draft.data.noteSecretFile(host.secretFile)
        if draft.data.secretFile == nil { try FileSystem.remove(draft.data.protectionDeferred) }
        try FileSystem.syncFolders(draft.path)
        guard rename(draft.path, guest.path) == 0 else {
            throw FileStream.failure("cannot write", guest.path)
        }
        for path in [guest.path, host.guests] { try FileSystem.syncParent(of: path) }
        return guest
    }

    private func joinRequest(of guest: Guest, _ client: CairnHTTPClient) async throws
        -> GuestReport.Entry
    {
        let end = ContinuousClock.now + Self.startTime
        let id = "\(try guest.member().id)"
        while true {
            let guests = try await client.answer(to: GuestRoutes.list.call()).guests
            guard let entry = guests.first(where: { $0.member == id }) else {
                FileSystem.removeTree(guest.path)
                throw CommandFailure.usage(
                    "the node at \(client.server) does not run on \(local.data)",
                    hint: "name the same node with --server and --data")
            }
            if [.joining, .running].contains(entry.state) { return entry }
            guard entry.state == .starting, .now < end else {
                try await client.answer(to: GuestRoutes.remove.call(guest.name))
                throw CommandFailure.usage(
                    "the guest's node did not start: "
                        + (entry.note ?? "it has not reached the host's --peer-url"),
                    hint: "nothing was kept; correct this and add the guest again")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
