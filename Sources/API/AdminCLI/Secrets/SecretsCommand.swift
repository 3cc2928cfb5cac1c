import ArgumentParser
import CLIKit
import FHIR
import FoundationEssentials
import Identity
import LedgerRuntime
import NodeSupport

struct SecretsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "secrets", "Protect a node's keys with a passphrase or PKCS #11 token, and rotate them.",
        discussion: "Run this on the node's machine, as the node's user.", examples: "status",
        "protect --passphrase", "rotate storage",
        subcommands: [
            SecretsStatusCommand.self, SecretsProtectCommand.self, SecretsSheetCommand.self,
            SecretsRotateCommand.self,
        ])

    /// Refuses a folder without a node's keys.
    static func check(_ directory: DataDirectory) throws {
        guard FileSystem.exists(directory.nodeKeys) else {
            throw CommandFailure.usage(
                "\(directory.path) contains no node keys",
                hint: "specify a node's data directory with --data")
        }
    }
}

struct SecretsStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "secrets status", "Show how the node's keys are protected and when each was last rotated.",
        examples: "--data /var/lib/cairn")

    @Option(help: "The node's data directory.") var data = "./data"
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let directory = DataDirectory(data)
        try SecretsCommand.check(directory)
        let protection = try directory.keysFile.protection()
        let renewals = NodeKeys.Kind.allCases.map { ($0, KeyRenewal($0, in: directory)) }
        guard output.json else {
            Output.line("the node's keys are protected by \(protection.words)")
            for (kind, renewal) in renewals {
                let done = renewal.doneMs.map { "rotated \(SecretsStatusCommand.time($0))" }
                let waits = renewal.isWaiting ? "; rotation pending" : ""
                Output.line("\(kind.rawValue): \(done ?? "never rotated")\(waits)")
            }
            return
        }
        let keys = renewals.map { kind, renewal in
            JSONObject.report([
                "kind": kind.rawValue, "replacedMs": renewal.doneMs, "waits": renewal.isWaiting,
            ])
        }
        Output.report(["protection": protection.name, "keys": keys])
    }

    private static func time(_ ms: UInt64) -> String {
        Date(timeIntervalSince1970: Double(ms / 1_000)).formatted(.iso8601)
    }
}

extension KeyProtection {
    /// For scripts.
    var name: String {
        switch self {
        case .file: "file"
        case .passphrase: "passphrase"
        case .token: "pkcs11"
        }
    }

    /// For people.
    fileprivate var words: String {
        switch self {
        case .file: "file permissions only"
        case .passphrase(let cost): "a passphrase (scrypt, N = 2^\(cost.costLog2), r = 8, p = 1)"
        case .token(let module, let label):
            "the PKCS #11 token\(label.isEmpty ? "" : " \(label)") (\(module))"
        }
    }
}
