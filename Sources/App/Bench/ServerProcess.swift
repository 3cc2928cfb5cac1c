import CLIKit
import CairnClient
import Foundation
import Identity

/// `cairn serve` as a process of its own, on any free port.
final class ServerProcess {
    private let process = Process()
    let url: String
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
        guard text.hasPrefix("ready ") else {
            process.terminate()
            throw CommandFailure(
                .server, "cannot-start", "the server did not start",
                hint: "check the output of `cairn serve --data DIR`")
        }
        url = String(text.dropFirst("ready ".count))
        wallet = data + "/wallets/administrator.wallet"
    }

    /// Where it listens.
    func address() throws -> ServerAddress {
        guard let address = ServerAddress(url) else {
            throw CommandFailure(
                .server, "cannot-start", "the server did not report its address",
                hint: "run it again")
        }
        return address
    }

    /// Its administrator's wallet, which has no passphrase.
    func administrator() throws -> Wallet {
        try WalletFile.read(wallet).unlock(passphrase: nil)
    }

    /// Requests with a new token of the administrator; a long load may outlast an earlier one.
    func requests(_ mediaType: String = "application/json") async throws -> PreparedRequests {
        let token = try await CairnHTTPClient.with(
            server: try address(), credentials: .wallet(try administrator())
        ) { try await $0.token().token }
        return PreparedRequests(
            server: try address(),
            headers: [("Authorization", "Bearer \(token)"), ("Content-Type", mediaType)])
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
