package import ArgumentParser
package import ClientKit
import FHIR
import FoundationEssentials
package import Identity
package import LedgerCore

/// Options of every command.
package struct OutputOptions: ParsableArguments {
    @Flag(help: "Print output and errors as JSON.")
    package var json = false

    package init() {}
}

/// Options of the commands that talk to a server.
package struct ServerOptions: ParsableArguments {
    @Option(help: "The node's address (CAIRN_SERVER).")
    package var server: String?

    @Option(help: "The wallet to sign with (CAIRN_WALLET).")
    var wallet: String?

    package init() {}

    static let serverDefault = "http://localhost:8080"
    /// Where `cairn serve` and `make run` leave an administrator's wallet.
    static let walletDefaults = [
        "./data/wallets/administrator.wallet", "./data/hospital/wallets/administrator.wallet",
    ]

    /// The wallet file's path: from `--wallet`, else `CAIRN_WALLET`, else a local node's wallet.
    func walletPath() throws -> String {
        if let wallet = wallet ?? Environment.value("CAIRN_WALLET") { return wallet }
        let known = ServerOptions.walletDefaults.first {
            FileManager.default.fileExists(atPath: $0)
        }
        guard let known else {
            throw CommandFailure.usage(
                "no wallet was specified", hint: "use --wallet FILE, or set CAIRN_WALLET")
        }
        return known
    }

    /// Opens the wallet; asks for the passphrase where it is locked.
    package func openWallet() throws -> Wallet { try WalletOpening.open(try walletPath()) }

    /// Opens the wallet for a command that contacts no server.
    package static func openWallet(_ path: String?) throws -> Wallet {
        var options = ServerOptions()
        options.wallet = path
        return try options.openWallet()
    }

    /// The server's address: from `--server`, else `CAIRN_SERVER`, else the wallet, else localhost.
    package func address(_ wallet: Wallet?) throws -> HTTPURL {
        let text =
            server ?? Environment.value("CAIRN_SERVER") ?? wallet?.server
            ?? ServerOptions.serverDefault
        guard let address = HTTPURL(base: text) else {
            throw CommandFailure.usage(
                "\(text) is not a valid server address", hint: "use the form http://host:port")
        }
        if address.isSecure { try ServerTrust.check() }
        return address
    }

    /// Where a browser finds the node: `--server`, else its public URL, else the client's address.
    package func browserAddress(_ client: CairnHTTPClient) async throws -> HTTPURL {
        guard server == nil else { return client.server }
        let discovery = try await client.answer(to: .untyped(.init(.get, "/.well-known/cairn")))
        return discovery["publicURL"]?.string.flatMap(HTTPURL.init(base:)) ?? client.server
    }

    /// Runs `body` with a client that signs with the wallet.
    package func withClient<Result: Sendable>(
        _ body: (CairnHTTPClient, Wallet) async throws -> Result
    ) async throws -> Result {
        let wallet = try openWallet()
        let address = try address(wallet)
        return try await CairnHTTPClient.with(
            server: address, credentials: .wallet(wallet), contracts: Installation.contracts
        ) {
            try await body($0, wallet)
        }
    }
}

/// Variables of the environment; an empty one counts as none.
package enum Environment {
    package static func value(_ name: String) -> String? {
        let value = ProcessInfo.processInfo.environment[name]
        return value?.isEmpty ?? true ? nil : value
    }
}

/// The option that selects a command's channel.
package struct ChannelOptions: ParsableArguments {
    @Option(help: "The channel.")
    package var channel = "main"

    package init() {}

    package func validate() throws {
        guard Name.isValid(channel) else {
            throw ValidationError(
                "a channel name must consist of lower-case letters, digits and hyphens")
        }
    }

    package func target(_ rest: String) -> String { "/api/v1/ledger/\(channel)/\(rest)" }
}
