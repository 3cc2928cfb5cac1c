import ArgumentParser
import CLIKit

/// `cairn head`
struct HeadCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "head", "Show a ledger's height, log and latest checkpoint.", examples: "",
        "--channel main --json")

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    func run() async throws {
        try await server.show(channel.target("head"), output)
    }
}
