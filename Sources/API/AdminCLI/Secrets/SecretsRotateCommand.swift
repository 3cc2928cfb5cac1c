import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerRuntime
import NodeSupport

/// `cairn secrets rotate`
struct SecretsRotateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate",
        abstract: "Have the node replace a key of its own while it runs.",
        discussion: """
            KIND is one of those that others know the node by: stamp (what it hands in, its \
            blocks, writes on people's behalf), transport (its TLS certificates), sealing (what \
            others seal to it), checkpoint and authority (its member's); or one that it alone has: \
            token (signs bearer tokens; those that are out stay valid), claim (hides names and \
            conditions on the ledger; replaced every month anyhow) or storage (what keystore and \
            query index are sealed under; no record is sealed again). Requests go on meanwhile.

            The first five are on the ledger: an administrator's wallet puts the new one there, \
            and ends the one before some ten seconds later. Make a backup of the keys afterwards: \
            with older ones the node cannot speak to others any more. For the other kinds no \
            wallet is needed, and a node that does not run replaces the key at its next start.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn secrets rotate storage --data ./data
                          cairn secrets rotate stamp --wallet administrator.wallet
                        """))

    @Argument(help: "stamp, transport, sealing, checkpoint, authority, token, claim or storage.")
    var kind: NodeKeys.Kind

    @Option(help: "The node's data directory.")
    var data = "./data"

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    /// An index of 2 GB is written anew in some 20 seconds.
    private static let waitMs = 300_000

    init() {}

    func run() async throws {
        let directory = DataDirectory(data)
        try SecretsCommand.check(directory)
        let isRunning = try SecretsRotateCommand.isRunning(directory)
        guard isRunning || !kind.isOnLedger else {
            throw CommandFailure.usage(
                "no node runs on \(data)", hint: "start it first: the ledger must take the key")
        }
        let renewal = KeyRenewal(kind, in: directory)
        let about = [("kind", kind.rawValue)]
        guard kind.isOnLedger else {
            try SecretsRotateCommand.ask(renewal)
            guard isRunning else {
                return output.tell("no node runs here: its next start replaces the key", about)
            }
            try await SecretsRotateCommand.wait(renewal) { _ in }
            return output.tell("another \(kind.rawValue) key is in force", about)
        }
        let channel = channel.channel
        try await server.withClient { client, wallet in
            guard
                try await client.contracts(channel: channel).runs(
                    "members", KeyRenewal.Need.version)
            else {
                throw CommandFailure(
                    .refused, "version-not-active",
                    "this ledger does not replace such keys yet: it takes version "
                        + "\(KeyRenewal.Need.version) of the contract members",
                    hint: "once all members' nodes run this version: cairn network activate")
            }
            try SecretsRotateCommand.ask(renewal)
            try await SecretsRotateCommand.wait(renewal) { need in
                try await SecretsRotateCommand.submit(need, client, wallet, channel)
            }
        }
        output.tell(
            "another \(kind.rawValue) key is in force; make a backup of the keys now", about)
    }

    private static func ask(_ renewal: KeyRenewal) throws {
        do {
            try renewal.ask()
        } catch let error as NodeError {
            throw CommandFailure.usage(error.message, hint: error.hint ?? "")
        }
    }

    /// Waits until the node is done, and gives it what it needs, each once.
    private static func wait(
        _ renewal: KeyRenewal, _ give: (KeyRenewal.Need) async throws -> Void
    ) async throws {
        let end = ContinuousClock.now + .milliseconds(waitMs)
        var given = Set<KeyRenewal.Need>()
        while renewal.isWaiting {
            if let need = renewal.need, given.insert(need).inserted { try await give(need) }
            guard ContinuousClock.now < end else {
                throw CommandFailure(
                    .server, "not-done", "the node has not replaced the key yet",
                    hint: "it goes on by itself; its log says what is in the way")
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    private static func submit(
        _ need: KeyRenewal.Need, _ client: CairnHTTPClient, _ wallet: Wallet, _ channel: String
    ) async throws {
        try await client.submit(
            need.command, to: "members", version: KeyRenewal.Need.version, wallet, channel: channel)
    }

    private static func isRunning(_ directory: DataDirectory) throws -> Bool {
        do {
            try directory.lock().release()
            return false
        } catch let error as NodeError where error.code == .conflict {
            return true
        }
    }
}

extension NodeKeys.Kind: ExpressibleByArgument {}
