import ArgumentParser
import CLIKit
import ClientKit
import FHIR

/// `cairn token`
struct TokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Print a short-lived bearer token for use by other programs.",
        discussion: """
            Pass the token through a pipe, as below: command lines are visible to other users of \
            the machine.


            """,
        examples: """
              echo "Authorization: Bearer $(cairn token)" | curl -H @- URL/fhir/Patient
            """)

    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            let (token, seconds) = try await client.token()
            guard output.json else { return Output.line(token) }
            Output.report(["token": token, "expiresInSeconds": seconds])
        }
    }
}
