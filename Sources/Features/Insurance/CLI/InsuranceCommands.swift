package import ArgumentParser
package import CLIKit
import CairnClient
import FHIR
import FHIRAPI
import HTTPKit
import LedgerCore

extension InsuranceFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [ClaimCommand.self, PolicyCommand.self]
    ]
}

extension CommandConfiguration {
    /// A subcommand whose example is `cairn GROUP NAME ARGUMENTS`.
    static func insurance(_ words: String, _ abstract: String, examples: String...) -> Self {
        CommandConfiguration(
            commandName: words.split(separator: " ").last.map(String.init), abstract: abstract,
            discussion: CommandStatus.discussion(
                examples: examples.map { "  cairn \(words)" + ($0.isEmpty ? "" : " \($0)") }
                    .joined(separator: "\n")))
    }
}

/// The options of every insurance command, and its one request.
struct InsuranceOptions: ParsableArguments {
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    /// The path of a claim or policy. Accepts `ID` and `Type/ID`.
    static func path(_ kind: String, _ text: String, _ rest: String = "") throws -> String {
        guard let id = text.split(separator: "/").last.flatMap({ Identifier(hex: String($0)) })
        else { throw ValidationError("expected an id of 32 hexadecimal digits") }
        return "/api/v1/\(kind)/\(id)\(rest)"
    }

    static func query(_ pairs: KeyValuePairs<String, String?>) -> String {
        let given = pairs.compactMap { name, value in
            value.map { "\(name)=" + $0.utf8.map { "%" + Hex.encode([$0]) }.joined() }
        }
        return given.isEmpty ? "" : "?" + given.joined(separator: "&")
    }

    /// A FHIR resource in JSON or XML from a file, as a request.
    static func operation(_ type: String, file: String, insurer: String?) throws -> ClientRequest {
        let bytes = try FileWriting.read(file, bytesMax: GatewayLimits.jsonBodyBytesMax)
        // Skips blanks, and the byte order marks of UTF-8 and UTF-16.
        let isXML = bytes.first { (0x21..<0x80).contains($0) } == UInt8(ascii: "<")
        if !isXML { try requireJSON(bytes, of: file) }
        return ClientRequest(
            .post, "/fhir/\(type)/$submit" + query(["insurer": insurer]),
            headers: [
                ("Content-Type", "application/fhir+" + (isXML ? "xml" : "json")),
                ("Accept", "application/fhir+json"),
            ], body: .bytes(bytes, digest: nil))
    }

    static func requireJSON(_ bytes: [UInt8], of file: String) throws {
        do { _ = try JSONDocument(input: bytes) } catch {
            throw CommandFailure.usage("\(file): \(error)", hint: "expected JSON in UTF-8")
        }
    }

    static func post(_ target: String, _ body: [UInt8] = Array("{}".utf8)) -> ClientRequest {
        ClientRequest(
            .post, target, headers: [("Content-Type", "application/json")],
            body: .bytes(body, digest: nil))
    }

    /// Sends a request, and prints the answer as JSON or as these lines.
    func send(_ request: ClientRequest, _ lines: @Sendable (JSONView) -> [String]) async throws {
        let body = try await server.withClient { client, _ in try await client.send(request).body }
        try show(body, lines)
    }

    func show(_ body: [UInt8], _ lines: (JSONView) -> [String]) throws {
        guard !output.json else { return Output.json(body) }
        for line in lines(try JSONDocument(parsing: body).root) { Output.line(line) }
    }
}

extension JSONView {
    /// The values of those of these members that are there, in one line.
    func columns(_ names: String...) -> String {
        names.flatMap { items($0).compactMap(\.scalarText) }.joined(separator: "  ")
    }
}
