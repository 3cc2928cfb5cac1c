package import ArgumentParser
package import CLIKit
import CairnClient
import FHIR
import FHIRAPI
import HTTPTypes

extension PatientIdentityFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [PatientCommand.self]
    ]
}

/// `cairn patient`
struct PatientCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "patient", abstract: "Review, link, merge and unlink Patient records.",
        discussion: "docs/guides/patient-identity.md explains how Patients are matched.\n\n"
            + CommandStatus.discussion(
                examples: """
                      cairn patient queue
                      cairn patient merge 52 41
                    """),
        subcommands: [Queue.self, Links.self, Link.self, Merge.self, Unlink.self])

    private static let route = "/api/v1/patient-links"

    private static func configuration(_ name: String, _ abstract: String, example: String)
        -> CommandConfiguration
    {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            discussion: CommandStatus.discussion(examples: "  cairn patient \(name) \(example)"))
    }

    private static func line(_ patient: JSONView?) -> String {
        ["id", "name", "birth_date", "member_name"].compactMap { patient?[$0]?.string }
            .joined(separator: "  ")
    }

    /// Accepts `41` and `Patient/41`.
    private static func id(_ text: String) throws -> String {
        guard
            case .relative("Patient", let id, nil) = ReferenceTarget(
                text.hasPrefix("Patient/") ? text : "Patient/\(text)")
        else { throw ValidationError("expected a Patient id such as 41 or Patient/41") }
        return id
    }

    private static func decide(
        _ action: LinkAction, _ patient: String, _ other: String, _ server: ServerOptions,
        _ output: OutputOptions
    ) async throws {
        let (patient, other, asJSON) = (try id(patient), try id(other), output.json)
        let body = JSONObject(["action": action.rawValue, "patient": patient, "other": other]).bytes
        try await server.withClient { client, _ in
            let answer = try await client.send(
                ClientRequest(
                    .post, route, headers: [("Content-Type", "application/json")],
                    body: .bytes(body, digest: nil)))
            guard !asJSON else { return Output.json(answer.body) }
            switch action {
            case .link: Output.line("Linked Patient/\(patient) and Patient/\(other).")
            case .merge: Output.line("Merged Patient/\(patient) into Patient/\(other).")
            case .unlink: Output.line("Unlinked Patient/\(other) from Patient/\(patient).")
            }
        }
    }

    struct Queue: AsyncParsableCommand {
        static let configuration = PatientCommand.configuration(
            "queue", "List pairs of Patients that may be one person.", example: "--count 10")

        @Option(help: "The most pairs to list, up to 500.") var count = 50
        @Option(help: "How many pairs to skip.") var offset = 0
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let (target, asJSON) = ("\(route)?count=\(count)&offset=\(offset)", output.json)
            let next = offset &+ count
            try await server.withClient { client, _ in
                let answer = try await client.send(ClientRequest(.get, target))
                guard !asJSON else { return Output.json(answer.body) }
                let queue = try JSONDocument(parsing: answer.body).root
                for pair in queue.items("pairs") {
                    let twins = pair["may_be_twins"]?.bool == true ? ", may be twins" : ""
                    Output.line((pair["grade"]?.string ?? "") + twins)
                    for side in ["patient", "other"] { Output.line("  " + line(pair[side])) }
                }
                if queue["more"]?.bool == true { Output.error("more pairs: --offset \(next)\n") }
                if queue["complete"]?.bool == false {
                    Output.error("Patients are still being compared; run this again\n")
                } else if queue.items("pairs").isEmpty {
                    Output.error("nothing to review\n")
                }
            }
        }
    }

    struct Links: AsyncParsableCommand {
        static let configuration = PatientCommand.configuration(
            "links", "List the Patients that are linked to one, and why.", example: "41")

        @Argument(help: "The Patient's id.") var patient: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await server.list(
                "links", at: "\(route)/\(try id(patient))", output, nothing: "no linked Patients"
            ) { line($0["patient"]) + "  " + ($0["basis"]?.string ?? "") }
        }
    }

    struct Link: AsyncParsableCommand {
        static let configuration = PatientCommand.configuration(
            "link", "Confirm that two Patients are one person.", example: "41 9c2e…")

        @Argument(help: "A Patient's id.") var patient: String
        @Argument(help: "The other's id, such as that of a shared copy.") var other: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws { try await decide(.link, patient, other, server, output) }
    }

    struct Merge: AsyncParsableCommand {
        static let configuration = PatientCommand.configuration(
            "merge", "Replace a duplicate with another Patient of this member.", example: "52 41")

        @Argument(help: "The id of the Patient to retire.") var duplicate: String
        @Argument(help: "The id of the Patient to keep.") var survivor: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws { try await decide(.merge, duplicate, survivor, server, output) }
    }

    struct Unlink: AsyncParsableCommand {
        static let configuration = PatientCommand.configuration(
            "unlink", "Record that two Patients are different people, or undo a merge.",
            example: "41 52")

        @Argument(help: "A Patient's id.") var patient: String
        @Argument(help: "The id of the Patient to take out of its links.") var other: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws { try await decide(.unlink, patient, other, server, output) }
    }
}
