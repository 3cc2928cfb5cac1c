import ArgumentParser
import CLIKit
import ClientKit
import FHIR

struct GetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "get", "Read a resource, one of its versions, or the content of a Binary.",
        examples: "Patient/7f3a", "Patient/7f3a/_history/2", "Binary/91c0 > scan.dcm")

    @Argument(help: "Type/ID, with /_history/VERSION for an earlier version.") var resource: String
    @Flag(help: "Print the bytes exactly as the server sends them.") var raw = false
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard case .relative = ReferenceTarget(resource) else {
            throw ValidationError("\(resource) is not of the form Type/ID")
        }
    }

    func run() async throws {
        let isBinary = resource.hasPrefix("Binary/")
        let request = ClientRequest(
            .get, RequestTarget.encoded("/fhir/\(resource)"),
            headers: [("Accept", "application/fhir+json")])
        let isRaw = raw
        let name = resource
        try await server.withClient { client, _ in
            guard !isBinary else {
                return try await FileReceiver(client: client).receive(request.target) {
                    try GetCommand.show($0, of: name)
                }
            }
            let body = try await client.send(request).body
            guard !isRaw else { return Output.raw(body) }
            Output.json(PrettyJSON.format(try JSONDocument(parsing: body).root))
        }
    }

    /// Writes a piece of a file to stdout, and exits if the reader has gone.
    private static func show(_ piece: [UInt8], of name: String) throws {
        // Untrusted control characters could overwrite the screen.
        guard !Output.isTerminal || TerminalText.isPlain(piece) else {
            throw CommandFailure.usage(
                "\(name) is not plain text and cannot be printed to a terminal",
                hint: "write it to a file: cairn get \(name) > FILE")
        }
        Output.raw(piece)
        if Output.isUnread { throw QuietExit(status: .done) }
    }
}
