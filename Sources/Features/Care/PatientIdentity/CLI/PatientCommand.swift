package import CairnKit

extension PatientIdentityFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [PatientCommand.self]
    ]
}

struct PatientCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "patient", "Review, link, merge and unlink Patient records.",
        discussion: "docs/guides/patient-identity.md explains how Patients are matched.",
        examples: "queue", "merge 52 41",
        subcommands: [Queue.self, Links.command, Link.command, Merge.command, Unlink.command])

    private static func line(_ patient: LinkAPI.Patient) -> String {
        [patient.id, patient.name, patient.birthDate, patient.memberName].compactMap { $0 }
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

    private static func decide(_ action: LinkAction, _ patient: String, _ other: String) throws
        -> PrintedCall
    {
        let patient = try id(patient)
        let other = try id(other)
        let decision = LinkAPI.Decision(action: action, patient: patient, other: other)
        return try LinkAPI.decide.call(body: decision).printing { _ in
            switch action {
            case .link: ["Linked Patient/\(patient) and Patient/\(other)."]
            case .merge: ["Merged Patient/\(patient) into Patient/\(other)."]
            case .unlink: ["Unlinked Patient/\(other) from Patient/\(patient)."]
            }
        }
    }

    struct Queue: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "patient queue", "List pairs of Patients that may be one person.",
            examples: "--count 10")

        @Option(help: "The most pairs to list, up to 500.") var count = 50
        @Option(help: "How many pairs to skip.") var offset = 0
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let call = try LinkAPI.queue.call(query: ["count": "\(count)", "offset": "\(offset)"])
            var notes = ""
            try await server.show(call, output) { queue in
                if queue.more { notes = "more pairs: --offset \(offset &+ count)\n" }
                if !queue.complete {
                    notes += "Patients are still being compared; run this again\n"
                } else if queue.pairs.isEmpty {
                    notes += "nothing to review\n"
                }
                return queue.pairs.flatMap { pair in
                    [pair.grade.rawValue + (pair.mayBeTwins ? ", may be twins" : "")]
                        + [pair.patient, pair.other].map { "  " + line($0) }
                }
            }
            Output.error(notes)
        }
    }

    struct Links: RouteCommand {
        static let configuration = CommandConfiguration(
            "patient links", "List the Patients that are linked to one, and why.", examples: "41")

        @Argument(help: "The Patient's id.") var patient: String

        func call() throws -> PrintedCall {
            try LinkAPI.links.call(id(patient)).printing(nothing: "no linked Patients") {
                $0.links.map { line($0.patient) + "  " + $0.basis }
            }
        }
    }

    struct Link: RouteCommand {
        static let configuration = CommandConfiguration(
            "patient link", "Confirm that two Patients are one person.", examples: "41 9c2e…")

        @Argument(help: "A Patient's id.") var patient: String
        @Argument(help: "The other's id, such as that of a shared copy.") var other: String

        func call() throws -> PrintedCall { try decide(.link, patient, other) }
    }

    struct Merge: RouteCommand {
        static let configuration = CommandConfiguration(
            "patient merge", "Replace a duplicate with another Patient of this member.",
            examples: "52 41")

        @Argument(help: "The id of the Patient to retire.") var duplicate: String
        @Argument(help: "The id of the Patient to keep.") var survivor: String

        func call() throws -> PrintedCall { try decide(.merge, duplicate, survivor) }
    }

    struct Unlink: RouteCommand {
        static let configuration = CommandConfiguration(
            "patient unlink", "Record that two Patients are different people, or undo a merge.",
            examples: "41 52")

        @Argument(help: "A Patient's id.") var patient: String
        @Argument(help: "The id of the Patient to take out of its links.") var other: String

        func call() throws -> PrintedCall { try decide(.unlink, patient, other) }
    }
}
