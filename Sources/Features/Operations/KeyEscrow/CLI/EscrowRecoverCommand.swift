import Backup
import CairnKit
import FoundationEssentials

struct EscrowRecoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "escrow recover", "Restore a lost node's data directory from a backup and escrowed keys.",
        discussion: """
            Prints a recovery key and waits until the administrators of enough holders have \
            released their shares to it. Phone them and compare the key. You can stop and rerun \
            the command meanwhile. It then restores like `cairn restore`, without any key or \
            passphrase from the old machine.

            """, examples: "--from ../backup --data ./data")

    @Option(help: "The directory of a backup made with --escrow.") var from: String
    @Option(help: "The data directory to create; it must be absent or empty.") var data: String
    @Option(help: "The https address of a holder's node that has moved; repeat for each.")
    var holder: [String] = []
    @OptionGroup var output: OutputOptions

    func validate() throws {
        for text in holder where HTTPURL(base: text)?.isSecure != true {
            throw ValidationError("\(text) is not a valid https address")
        }
    }

    /// The interval between polls for released key shares.
    private static let pauseMs = 500

    func run() async throws {
        OpenFiles.raiseLimit()
        let directory = DataDirectory(data)
        // Check the destination before the operator has to phone any holder.
        try CommandFailure.telling { try RestoreDraft.requirePlace(for: directory) }
        let keyPath = directory.path + ".recovery"
        let key = try FileSystem.exists(keyPath) ? .read(keyPath) : newKey(keyPath)
        var recovery = try CommandFailure.telling { try EscrowRecovery(backup: from, key: key) }
        var clients: [String: PeerClient] = [:]
        for url in holder.isEmpty ? recovery.plan.holders : holder {
            guard let server = HTTPURL(base: url) else { continue }
            clients[server.description] = try EscrowWiring.stranger(server)
        }
        Output.error(
            """
            Recovery needs \(recovery.plan.threshold) of \(recovery.plan.holders.count) \
            holders. Phone their administrators and ask them to run:

              cairn escrow release \(recovery.owner) \(recovery.keyName)

            """)
        let summary: Restore.Summary
        do {
            let found = try await collect(&recovery, clients)
            let keys = directory.path + ".recovered-keys"
            try await recovery.fetch(found, to: keys) { [clients] holder, request in
                guard let client = clients[holder] else { return [] }
                return try await EscrowWiring.post(EscrowPath.file.text, request, client)
            }
            defer { EscrowRecovery.removeFetched(keys) }
            summary = try await recovery.restore(
                found, from: from, keys: keys, to: directory, features: Installation.current)
        } catch {
            for client in clients.values { await client.shutdown() }
            throw (error as? NodeError).map { CommandFailure(backup: $0) } ?? error
        }
        for client in clients.values { await client.shutdown() }
        try FileManager.default.removeItem(atPath: keyPath)
        output.tell(
            "\(data): \(Counted.text(summary.files, "file")), \(summary.bytes) bytes, and the keys "
                + "of member \(recovery.owner); start it with cairn serve --data \(data)",
            [("member", "\(recovery.owner)"), ("network", "\(summary.network)")])
        if let caveat = summary.caveat { Output.error(caveat + "\n") }
        guard let damage = summary.damage.first else { return }
        throw CommandFailure(
            .checkFailed, "damaged", "the backup is damaged, and records are lost: \(damage)",
            hint: "use another backup if you have one; otherwise start the node")
    }

    private func newKey(_ path: String) throws -> OfflineKey {
        let key = try OfflineKey.generate()
        try key.write(to: path)
        return key
    }

    /// Polls all holders until enough have released their key shares.
    private func collect(
        _ recovery: inout EscrowRecovery, _ clients: [String: PeerClient]
    ) async throws -> EscrowRecovery.Found {
        var told: Set<String> = []
        func tell(_ text: String) {
            guard told.insert(text).inserted else { return }
            Output.error(TerminalText.escaped(text) + "\n")
        }
        while true {
            for (url, client) in clients.sorted(by: { $0.key < $1.key }) {
                do {
                    let answer = try await EscrowWiring.post(
                        EscrowPath.request.text, recovery.request, client)
                    if try recovery.take(answer, from: url) {
                        tell("\(url) has released its share")
                    }
                } catch {
                    tell("\(url): \((error as? NodeError)?.message ?? "invalid response")")
                }
            }
            for url in recovery.withoutKeys { tell("\(url) has no keys of this member") }
            for url in recovery.altered { tell("\(url) returned an altered share") }
            for (url, createdMs) in recovery.outdated {
                tell(
                    "\(url) has only an older share, from "
                        + "\(Instant.format(Int64(clamping: createdMs))), which does not combine "
                        + "with newer ones; recovery may need another holder's share")
            }
            if let found = try recovery.found() { return found }
            try await Task.sleep(for: .milliseconds(EscrowRecoverCommand.pauseMs))
        }
    }
}
