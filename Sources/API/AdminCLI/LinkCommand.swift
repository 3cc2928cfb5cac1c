import ArgumentParser
import CLIKit
import ClientKit
import FHIR

struct LinkCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "link", "Print a single-use browser login link, valid for ten minutes.", examples: "",
        "--wallet ada.wallet", "--person 5d0c…")

    @Option(help: "Another person's id; only for administrators of sample networks.")
    var person: String?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        if let person { _ = try PeopleChange.person(person) }
    }

    func run() async throws {
        let options = server
        try await options.withClient { client, _ in
            let address = try await options.browserAddress(client)
            let body = JSONObject.report(["person": person]).bytes
            let root = try await client.answer(to: .untyped(.json(.post, "/console/links", body)))
            guard let path = root["path"]?.string, let whom = root["person"]?.string,
                let seconds = root["expiresInSeconds"]?.integer
            else { throw ClientError.unexpected(what: "it contains no link") }
            let link = "\(address)\(path)"
            guard output.json else { return Output.line(link) }
            Output.report(["link": link, "person": whom, "expiresInSeconds": seconds])
        }
    }
}
