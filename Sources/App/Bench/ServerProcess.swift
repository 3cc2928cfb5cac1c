import CairnKit
import Foundation

/// `cairn serve` as a process of its own, on any free port.
final class ServerProcess {
    private let process = Process()
    let address: HTTPURL
    let wallet: String

    init(data: String, arguments: [String] = []) throws {
        process.executableURL = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath()
        process.arguments = ["serve", "--data", data, "--listen", "127.0.0.1:0"] + arguments
        let output = Pipe()
        process.standardOutput = output
        process.standardError = FileHandle.nullDevice
        try process.run()
        var line = [UInt8]()
        while let byte = try output.fileHandleForReading.read(upToCount: 1)?.first, byte != 0x0a {
            line.append(byte)
        }
        let text = String(decoding: line, as: UTF8.self)
        guard text.hasPrefix("ready "),
            let address = HTTPURL(base: String(text.dropFirst("ready ".count)))
        else {
            process.terminate()
            throw CommandFailure(
                .server, "cannot-start", "the server did not start",
                hint: "check the output of `cairn serve --data DIR`")
        }
        self.address = address
        wallet = data + "/wallets/administrator.wallet"
    }

    /// Runs `body` with a client of its administrator, whose wallet has no passphrase.
    func withClient<Result: Sendable>(
        _ body: (CairnHTTPClient, Wallet) async throws -> Result
    ) async throws -> Result {
        let wallet = try WalletFile.read(wallet).unlock(passphrase: nil)
        return try await CairnHTTPClient.with(server: address, credentials: .wallet(wallet)) {
            try await body($0, wallet)
        }
    }

    /// A new token of the administrator; a long load may outlast an earlier one.
    func token() async throws -> String {
        try await withClient { client, _ in try await client.token().token }
    }

    /// Requests with a new token, and with bodies of this type.
    func requests(_ mediaType: String = "application/json") async throws -> PreparedRequests {
        PreparedRequests(
            server: address, token: try await token(), headers: [("Content-Type", mediaType)])
    }

    /// Its resident memory now.
    func residentKilobytes() -> Int {
        ProcessUsage.residentKilobytes(Int(process.processIdentifier))
    }

    /// Processor time that it has used.
    func processorSeconds() -> Double {
        ProcessUsage.processorSeconds(Int(process.processIdentifier))
    }

    /// Stops it and waits.
    func stop() {
        process.terminate()
        process.waitUntilExit()
    }
}
