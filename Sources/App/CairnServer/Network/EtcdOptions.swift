import CairnKit
import Etcd

/// Options of `cairn serve` for ordering on etcd.
package struct EtcdOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Client URLs of an etcd cluster, separated by commas. At the first start: found a \
            network that it orders. Otherwise: use these instead of the ledger's.
            """, valueName: "urls"))
    var etcd: String?

    @Option(
        name: .customLong("etcd-ca"),
        help: ArgumentHelp(
            "The PEM certificate of etcd's authority. (default: the system's)", valueName: "file"))
    var etcdCA: String?

    @Option(help: ArgumentHelp("This node's PEM client certificate for etcd.", valueName: "file"))
    var etcdCert: String?

    @Option(help: ArgumentHelp("The PEM private key of --etcd-cert.", valueName: "file"))
    var etcdKey: String?

    @Option(help: ArgumentHelp("The user, if etcd has authentication enabled.", valueName: "name"))
    var etcdUser: String?

    @Option(help: ArgumentHelp("A file with the password of --etcd-user.", valueName: "file"))
    var etcdPassword: String?

    @Option(
        help: ArgumentHelp(
            """
            At the first start: how many of up to three members make a checkpoint final, majority \
            or two-thirds. From four members on it is two-thirds. (default: majority)
            """, valueName: "name"))
    var quorum: String?

    package init() {}

    /// `--etcd` as a list, which is its form in the configuration file.
    var urls: [String] {
        get { etcd?.split(separator: ",", omittingEmptySubsequences: false).map(String.init) ?? [] }
        set { etcd = newValue.isEmpty ? nil : newValue.joined(separator: ",") }
    }

    /// - Throws: `CommandFailure` with status 2.
    private func account(at endpoints: [String]) throws -> EtcdAccount? {
        guard etcdUser != nil || etcdPassword != nil else { return nil }
        // Do not echo the path, which may be the password itself.
        let hint = "give --etcd-user NAME and --etcd-password FILE, a file with the password"
        guard let etcdUser, let etcdPassword else {
            throw CommandFailure.usage("etcd's user and password must be set together", hint: hint)
        }
        guard !endpoints.isEmpty || etcdCA != nil else {
            throw CommandFailure.usage(
                "--etcd-password needs --etcd-ca or --etcd",
                hint: "they say which servers may get the password")
        }
        do {
            return try EtcdAccount(user: etcdUser, passwordFile: etcdPassword, endpoints: endpoints)
        } catch {
            throw CommandFailure.usage(error.description, hint: hint)
        }
    }

    /// Checks the URLs and the files.
    ///
    /// - Parameter isFounding: whether etcd must answer, too: a network is founded on it for good.
    func settings(isFounding: Bool) async throws -> EtcdSettings {
        var settings = EtcdSettings(
            endpoints: try EtcdEndpoints.parse(urls),
            authority: etcdCA,
            certificate: etcdCert, key: etcdKey)
        settings.account = try account(at: settings.endpoints)
        do {
            try settings.checkFiles()
        } catch {
            throw CommandFailure.usage(
                error.description, hint: "check --etcd-ca, --etcd-cert and --etcd-key")
        }
        guard isFounding, !settings.endpoints.isEmpty else { return settings }
        do {
            try await EtcdClient.probe(settings)
        } catch {
            throw CommandFailure(
                .checkFailed, "etcd-unreachable", "\(error)",
                hint: "start etcd first, and check --etcd, --etcd-ca, --etcd-cert and --etcd-key")
        }
        return settings
    }

    func finalityQuorum() throws -> WireFinalityQuorum {
        guard let name = quorum else { return .majority }
        guard let quorum = WireFinalityQuorum(name: name) else {
            throw CommandFailure.usage(
                "\(name) is not a finality quorum", hint: "use majority or two-thirds")
        }
        return quorum
    }
}
