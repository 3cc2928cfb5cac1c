package import ArgumentParser
package import CLIKit
import CairnClient
import FHIR
import FHIRAPI
import Identity
import LedgerCore
package import NodeSupport
import StudiesContract

extension StudiesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [StudyCommand.self]
    ]
}

/// A feature that adds subcommands to `cairn study`.
package protocol StudyCommandProvider: Feature {
    static var studyCommands: [any ParsableCommand.Type] { get }
}

extension CommandConfiguration {
    /// A subcommand whose examples are `cairn study NAME ARGUMENTS`.
    package static func study(
        _ name: String, _ abstract: String, discussion: String = "", aliases: [String] = [],
        examples: String...
    ) -> Self {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            discussion: (discussion.isEmpty ? "" : discussion + "\n\n")
                + CommandStatus.discussion(
                    examples: examples.map {
                        "  cairn study \(name)" + ($0.isEmpty ? "" : " \($0)")
                    }
                    .joined(separator: "\n")), aliases: aliases)
    }
}

/// The options of every study command.
struct StudyOptions: ParsableArguments {
    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    /// Talks to the node, and prints the JSON that `body` returns, as it is or as these lines.
    func run(
        _ lines: (JSONView) -> [String], _ body: @Sendable (StudyClient) async throws -> JSONView
    ) async throws {
        let channel = channel.channel
        let answer = try await server.withClient { client, wallet in
            Array(try await body(StudyClient(client, wallet, channel)).rawBytes)
        }
        guard !output.json else { return Output.json(answer) }
        for line in lines(try JSONDocument(parsing: answer).root) { Output.line(line) }
    }
}

/// The routes of studies, for one person.
struct StudyClient {
    private let client: CairnHTTPClient
    private let channel: String
    let wallet: Wallet

    init(_ client: CairnHTTPClient, _ wallet: Wallet, _ channel: String) {
        (self.client, self.wallet, self.channel) = (client, wallet, channel)
    }

    func get(_ path: String) async throws -> JSONView {
        try JSONDocument(parsing: try await client.send(ClientRequest(.get, path)).body).root
    }

    func post(_ path: String, _ body: JSONObject) async throws -> JSONView {
        let request = ClientRequest(
            .post, path, headers: [("Content-Type", "application/json")],
            body: .bytes(body.bytes, digest: nil))
        return try JSONDocument(parsing: try await client.send(request).body).root
    }

    /// Has the node prepare a command, then signs and submits it.
    @discardableResult
    func sign(_ path: String, _ body: JSONObject) async throws -> Digest {
        let prepared = try await post(path, body)
        return try await client.submit(
            Hex.decode(prepared.text("command")) ?? [], to: prepared.text("contract"), wallet,
            channel: channel)
    }

    func study(_ name: String) async throws -> JSONView {
        try await get("/api/v1/studies/" + RequestTarget.segment(name))
    }

    /// Approves, declines or closes a study, and returns it.
    func act(_ action: StudyAction, on name: String) async throws -> JSONView {
        let id = try await study(name).text("id")
        try await sign(
            "/api/v1/study-actions", JSONObject(["study": id, "action": action.rawValue]))
        return try await study(id)
    }
}

extension JSONView {
    /// A member's value, or its values with commas between them.
    func text(_ name: String) -> String {
        items(name).compactMap(\.scalarText).joined(separator: ", ")
    }
}
