import CLIKit
import ClientKit

extension Acting {
    /// Connects to the node, makes a command from the state of its contracts, and acts on it.
    func decide(
        of contract: (name: String, version: UInt32) = ("members", 2), _ what: String = "done",
        command: (ContractsStatus, CairnHTTPClient) async throws -> [UInt8]
    ) async throws {
        try await server.withClient { client, wallet in
            let status = try await client.contracts(channel: channel.channel)
            try await act(command(status, client), of: contract, status, client, wallet, what)
        }
    }
}
