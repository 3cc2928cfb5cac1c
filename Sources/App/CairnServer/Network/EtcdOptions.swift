import ArgumentParser
import CLIKit
import Contracts
import Etcd
import LedgerCore

/// Options of `cairn serve` for ordering on etcd. The file of --config has the same.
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

    @Option(
        help: ArgumentHelp(
            """
            At the first start: how many members make a checkpoint final, majority or two-thirds \
            (more than two thirds). (default: majority)
            """, valueName: "name"))
    var quorum: String?

    package init() {}

    /// Checks the URLs and the files.
    ///
    /// - Parameter isFounding: whether etcd must answer, too: a network is founded on it for good.
    func settings(_ file: ServeConfiguration, isFounding: Bool) async throws -> EtcdSettings {
        let named = etcd?.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        let settings = EtcdSettings(
            endpoints: try EtcdEndpoints.parse(named ?? file.etcd),
            authority: etcdCA ?? file.etcdCA,
            certificate: etcdCert ?? file.etcdCert, key: etcdKey ?? file.etcdKey)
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

    func quorum(_ file: ServeConfiguration) throws -> WireFinalityQuorum {
        guard let name = quorum ?? file.quorum else { return .majority }
        guard let quorum = WireFinalityQuorum(name: name) else {
            throw CommandFailure.usage(
                "\(name) is not a finality quorum", hint: "use majority or two-thirds")
        }
        return quorum
    }
}
