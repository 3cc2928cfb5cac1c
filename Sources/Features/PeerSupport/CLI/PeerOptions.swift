import ArgumentParser
import CLIKit
import CairnClient
import FoundationEssentials

/// The options of every peer-support command.
struct PeerOptions: ParsableArguments {
    static let root = "/api/v1/peer-support"

    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    /// Sends a request, and prints the answer as it is or as these lines.
    func send<Answer: Decodable>(
        _ method: ClientRequest.Method, body: [UInt8]? = nil,
        path: @Sendable (CairnHTTPClient) async throws -> String = { _ in root },
        _ lines: (Answer) -> [String]
    ) async throws {
        let answer = try await server.withClient { client, _ in
            let target = try await path(client)
            let request = body.map {
                ClientRequest(
                    method, target, headers: [("Content-Type", "application/json")],
                    body: .bytes($0, digest: nil))
            }
            return try await client.send(request ?? ClientRequest(method, target)).body
        }
        guard !output.json else { return Output.json(answer) }
        lines(try JSONDecoder().decode(Answer.self, from: Data(answer))).forEach(Output.line)
    }
}

/// The options of a command that acts under one of the patient's pseudonyms.
struct OwnPseudonym: ParsableArguments {
    @Option(name: .customLong("as"), help: "Your pseudonym, if you have several.")
    var pseudonym: String?
    @OptionGroup var options: PeerOptions

    func send<Answer: Decodable>(
        _ method: ClientRequest.Method, _ rest: String, body: [UInt8]? = nil,
        _ lines: (Answer) -> [String]
    ) async throws {
        try await options.send(
            method, body: body,
            path: { "\(PeerOptions.root)/\(RequestTarget.segment(try await name($0)))\(rest)" },
            lines)
    }

    private func name(_ client: CairnHTTPClient) async throws -> String {
        if let pseudonym { return pseudonym }
        let answer = try await client.send(ClientRequest(.get, PeerOptions.root)).body
        let own = try JSONDecoder().decode(PeerOverview.self, from: Data(answer)).profiles
        guard let first = own.first else {
            throw CommandFailure.usage("you have not joined", hint: "run `cairn peer-support join`")
        }
        guard own.count == 1 else {
            throw CommandFailure.usage(
                "you have several pseudonyms",
                hint: "add --as with one of " + own.map(\.pseudonym).joined(separator: ", "))
        }
        return first.pseudonym
    }
}
