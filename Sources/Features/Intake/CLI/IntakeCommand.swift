package import ArgumentParser
package import CLIKit
import CairnClient
import FHIR
import FHIRAPI
import LedgerCore

extension IntakeFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [IntakeCommand.self]
    ]
}

/// `cairn intake`
struct IntakeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "intake", abstract: "Review imports that could not be matched or mapped.",
        discussion: "docs/guides/loading.md explains what waits in the queue.\n\n"
            + CommandStatus.discussion(
                examples: """
                      cairn intake list
                      cairn intake replay 9c2e… --patient 41
                    """),
        subcommands: [List.self, Show.self, Replay.self, Discard.self])

    private static func configuration(_ name: String, _ abstract: String, example: String)
        -> CommandConfiguration
    {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            discussion: CommandStatus.discussion(examples: "  cairn intake \(name) \(example)"))
    }

    private static func route(_ id: String) -> String {
        "/api/v1/intake/\(SearchLinks.encoded(id))"
    }

    private static func post(_ target: String, _ body: JSONObject) -> ClientRequest {
        ClientRequest(
            .post, target, headers: [("Content-Type", "application/json")],
            body: .bytes(body.bytes, digest: nil))
    }

    struct List: AsyncParsableCommand {
        static let configuration = IntakeCommand.configuration(
            "list", "List the imports that wait, the oldest first.", example: "--count 10")

        @Option(help: "The most items to list, up to 1000.") var count = 100
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let (target, asJSON) = ("/api/v1/intake?count=\(count)", output.json)
            try await server.withClient { client, _ in
                let answer = try await client.send(ClientRequest(.get, target))
                guard !asJSON else { return Output.json(answer.body) }
                let queue = try JSONDocument(parsing: answer.body).root
                for item in queue.items("items") {
                    let fields = ["id", "source", "reason"].compactMap { item[$0]?.string }
                    Output.line(fields.joined(separator: "  "))
                }
                if queue["more"]?.bool == true { Output.error("more items wait\n") }
                if queue.items("items").isEmpty { Output.error("nothing waits\n") }
            }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = IntakeCommand.configuration(
            "show", "Show why an import waits, or its content.", example: "9c2e… --content > m.hl7")

        @Argument(help: "The item's id.") var id: String
        @Flag(help: "Write the item's content to standard output.") var content = false
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            guard content else { return try await server.show(route(id), output) }
            let request = ClientRequest(.get, route(id) + "/content")
            let bytes = try await server.withClient { client, _ in
                try await client.send(request).body
            }
            guard Output.isTerminal else { return Output.raw(bytes) }
            for line in String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline) {
                Output.line(String(line))
            }
        }
    }

    struct Replay: AsyncParsableCommand {
        static let configuration = IntakeCommand.configuration(
            "replay", "Import waiting items again; exits with 3 if one still waits.",
            example: "9c2e… --file corrected.hl7")

        @Argument(help: "The items' ids.") var ids: [String]
        @Option(help: "The id of the Patient whom they are about.") var patient: String?
        @Flag(help: "Register the patient as a new one.") var newPatient = false
        @Option(help: "A file with the corrected content.") var file: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func validate() throws {
            guard ids.count == 1 || file == nil && !newPatient else {
                throw ValidationError("--file and --new-patient take one item")
            }
        }

        func run() async throws {
            let content = try file.map {
                Base64.encode(
                    try FileWriting.read($0, bytesMax: IntakeService.fileBytesMax / 4 * 3))
            }
            guard content?.isEmpty != true else {
                throw CommandFailure.usage("the file is empty", hint: "check --file")
            }
            let body = JSONObject([
                "patient": patient.map { String($0.trimmingPrefix("Patient/")) },
                "new_patient": newPatient, "content": content,
            ])
            let isDone = try await server.withClient { client, _ in
                var isDone = true
                for id in ids {
                    let answer = try await client.send(post(route(id) + "/replay", body)).body
                    let outcome = try JSONDocument(parsing: answer).root
                    isDone = isDone && outcome["queue_id"] == nil
                    output.json ? Output.json(answer) : Output.line("\(id): \(words(outcome))")
                }
                return isDone
            }
            if !isDone { throw QuietExit(status: .refused) }
        }

        private func words(_ outcome: JSONView) -> String {
            if let reason = outcome["reason"]?.string { return "still waits. \(reason)" }
            let new = outcome["created_patient"]?.bool == true ? "the new " : ""
            return "stored" + (outcome["patient"]?.string.map { " for \(new)Patient/\($0)" } ?? "")
        }
    }

    struct Discard: AsyncParsableCommand {
        static let configuration = IntakeCommand.configuration(
            "discard", "Take items out of the queue; they stay on record with the reason.",
            example: "9c2e… --reason 'test message'")

        @Argument(help: "The items' ids.") var ids: [String]
        @Option(help: "Why they are not stored.") var reason: String
        @Option(help: "The id of the Patient with whom they are erased (default: by matching).")
        var patient: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let body = JSONObject([
                "reason": reason, "patient": patient.map { String($0.trimmingPrefix("Patient/")) },
            ])
            try await server.withClient { client, _ in
                for id in ids {
                    let request = post(route(id) + "/discard", body)
                    let answer = try await client.send(request).body
                    let item = try JSONDocument(parsing: answer).root
                    output.json ? Output.json(answer) : Output.line("\(id): \(words(item))")
                }
            }
        }

        private func words(_ item: JSONView) -> String {
            if let patient = item["patient"]?.string {
                return "discarded; it is erased with Patient/\(patient)"
            }
            return "discarded; `cairn erase \(item["record"]?.string ?? "")` destroys its content"
        }
    }
}
