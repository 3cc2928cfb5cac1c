import CairnKit

/// Which backup to read, and what opens it.
struct RestoreOptions: ParsableArguments {
    @Option(help: "The backup's folder, or the s3:// URL of a continuous one.") var from: String
    @OptionGroup var files: BackupKeyOptions

    var keys: String? { files.keys }
    var offlineKey: String? { files.offlineKey }

    /// - Parameter ownKeys: opens a continuous backup if there is no offline key.
    func restore(
        to directory: DataDirectory, _ mode: RestoreMode, ownKeys: () throws -> NodeIdentity
    )
        async throws -> Restore.Summary
    {
        OpenFiles.raiseLimit()
        let offline = try offlineKey.map { try OfflineKey.read($0) }
        do {
            guard let keys else {
                guard
                    !BackupTarget(path: from).isUsed || FileSystem.exists(from + "/continuous")
                else {
                    throw CommandFailure.usage(
                        "\(from) is a periodic backup", hint: "add --keys FILE")
                }
                return try await ContinuousRestore(
                    location: BackupLocation(from),
                    key: offline.map { .offline($0) } ?? .node(ownKeys()),
                    features: Installation.current, options: mode
                ).run(to: directory)
            }
            var restore = Restore(
                from: from, keys: keys, to: directory, features: Installation.current)
            restore.mode = mode
            if let offline { return try await restore.run(offline: offline) }
            return try await restore.run(
                passphrase: try WalletOpening.passphrase(
                    "passphrase of \(keys): ", for: "the keys are encrypted"))
        } catch let error as VaultError {
            throw CommandFailure(
                .checkFailed, "unavailable", "cannot read the backup: \(error)",
                hint: "check --from")
        } catch { return try CommandFailure.telling { throw error } }
    }
}

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "restore", "Restore a node's data directory from a backup and its keys.",
        discussion: """
            Every file is checked, and nothing is overwritten. The restored node takes over the \
            storage backends, which stops the old one. Its first start replays the whole \
            chain, which takes time, and fetches newer blocks from the other members. Charts that \
            may lack records say so until staff review them. Of a damaged continuous backup, all \
            that precedes the damage is restored. It then exits with 1, as for an outdated backup.
            """,
        examples: "--from ../backup --offline-key recovery.key --data ./data",
        "--from ../backup --offline-key safe.key --data ./drill --drill",
        "--from ../backup --keys ../safe/cairn.keys --data ./data")

    /// Damaged objects that are named.
    private static let linesMax = 20

    @OptionGroup var source: RestoreOptions
    @Option(help: "The data directory to create; it must be absent or empty.") var data: String
    @Flag(help: "Replace all storage backends with local folders.")
    var localStorage = false
    @Option(help: "From a continuous backup: go back to this time, such as 2026-01-31T08:00:00Z.")
    var until: String?
    @Flag(help: "Make a read-only copy, which contacts nobody when it is served.")
    var drill = false
    @Flag(help: "Let the node go on with this backup, even if another copy still writes to it.")
    var takeOver = false
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard source.keys == nil || until == nil && !takeOver else {
            throw ValidationError("--until and --take-over cannot be used with --keys")
        }
        guard !drill || !takeOver else { throw ValidationError("a drill takes nothing over") }
        guard until == nil || untilMs != nil else {
            throw ValidationError(
                "--until must have seconds and a zone, as in 2026-01-31T08:00:00+01:00"
            )
        }
    }

    private var untilMs: UInt64? { until.flatMap(Instant.parse).map { UInt64(clamping: $0) } }

    func run() async throws {
        let mode = RestoreMode(
            usesLocalStorage: localStorage || drill, untilMs: untilMs, isDrill: drill,
            takesOver: takeOver)
        let summary = try await source.restore(to: DataDirectory(data), mode) {
            throw CommandFailure.usage(
                "the backup's keys are needed",
                hint:
                    "add --offline-key for a continuous backup, or --keys for one that "
                    + "`cairn backup` made"
            )
        }
        for damage in summary.damage.prefix(Self.linesMax) { Output.error("warning: \(damage)\n") }
        report(summary)
        if summary.hasLoss { throw loss("damaged", "the backup is damaged") }
        if summary.isAbandoned {
            throw loss("stale", "the node went on without this backup, which is outdated")
        }
    }

    private func loss(_ code: String, _ cause: String) -> CommandFailure {
        CommandFailure(
            .checkFailed, code,
            "\(cause): \(data) was restored and can be started, but records are lost",
            hint: "use another backup if you have one; otherwise start the node, and have staff "
                + "go through Lost records")
    }

    private func report(_ summary: Restore.Summary) {
        guard !output.json else {
            return Output.report([
                "network": "\(summary.network)", "createdMs": summary.createdMs,
                "files": summary.files, "bytes": summary.bytes, "damage": summary.damage,
                "complete": summary.hasAllAcknowledged,
            ])
        }
        Output.line(
            "\(data): \(Counted.text(summary.files, "file")), \(summary.bytes) bytes, as of "
                + "\(Instant.format(Int64(clamping: summary.createdMs))), "
                + "network \(summary.network)"
        )
        Output.line(summary.caveat ?? "it has every write that the node had acknowledged by then")
        if until != nil {
            Output.line("later writes were left out, and stay in the backup's history")
        }
        Output.line(
            "start it with cairn serve --data \(data)"
                + (drill ? "; it is read-only, and contacts nobody" : ", and your usual options"))
    }
}
