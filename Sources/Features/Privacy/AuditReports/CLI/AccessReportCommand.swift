import ArgumentParser
import CLIKit
import NodeSupport

/// `cairn access-log report`
struct AccessReportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "List suspicious reads for review, with the reasons.",
        discussion: """
            Entries need review and do not prove misuse. docs/guides/audit-log.md explains the \
            reasons. Requires the role auditor or privacy-officer.

            """ + CommandStatus.discussion(examples: "  cairn access-log report --days 30"))

    @Option(help: "The number of days to cover, up to 31.")
    var days = 7

    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard (1...31).contains(days) else {
            throw ValidationError("--days must be a number from 1 to 31")
        }
    }

    func run() async throws {
        try await server.show(
            ReadReport.route.call(query: ["days": "\(days)"]), output, nothing: "no reads to review"
        ) { $0.reads.map(Self.line) }
    }

    /// The reader, the patient, the reasons, and the numbers of the audit events.
    private static func line(_ read: ReadReport.Read) -> String {
        [
            AccessText.person(read.person, name: read.personName), read.patient,
            read.reasons.joined(separator: ","),
            "events: " + read.receipts.map(String.init).joined(separator: ","),
        ].compactMap { $0 }.joined(separator: "  ")
    }
}
