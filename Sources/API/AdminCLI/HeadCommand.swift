import ArgumentParser
import CLIKit

struct HeadCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "head", "Show a ledger's height, log and latest checkpoint.", examples: "",
        "--channel main --json")

    @OptionGroup var channel: ChannelOptions

    func call() throws -> PrintedCall { APICall.get(channel.target("head")).printingFields() }
}
