import ArgumentParser
import CLIKit
import ClientKit
import LedgerCore

struct TransactionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "transaction", "Show a ledger transaction, or save its exact bytes.", examples: "4be1…",
        "4be1… --out transaction.bin")

    @Argument(help: "The transaction's id, 64 hexadecimal digits.") var id: String
    @Option(help: "Write the exact bytes (Protobuf) to this file.") var out: String?
    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard Digest(hex: id) != nil else {
            throw ValidationError("a transaction id must be 64 lower-case hexadecimal digits")
        }
    }

    func run() async throws {
        let target = channel.target("transactions/\(id)")
        guard let out else {
            let request = ClientRequest(.get, target, headers: [("Accept", "application/json")])
            return try await server.show(APICall.untyped(request).printingFields(), output)
        }
        try await server.withClient { client, _ in
            let answer = try await client.send(
                ClientRequest(.get, target, headers: [("Accept", "application/x-protobuf")]))
            try FileWriting.write(answer.body, to: out)
        }
    }
}
