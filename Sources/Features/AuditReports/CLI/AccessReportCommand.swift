import ArgumentParser
import CLIKit
import FHIR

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

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        guard (1...31).contains(days) else {
            throw ValidationError("--days must be a number from 1 to 31")
        }
    }

    func run() async throws {
        try await server.list(
            "reads", at: "/api/v1/access/report?days=\(days)", output,
            nothing: "no reads to review", AccessReportCommand.line)
    }

    /// The reader, the patient, the reasons, and the numbers of the audit events.
    private static func line(_ read: JSONView) -> String {
        let person = AccessText.person(
            read["person"]?.string ?? "", name: read["personName"]?.string)
        let reasons = read["reasons"]?.elements.compactMap(\.string) ?? []
        let events = read["receipts"]?.elements.map { String(decoding: $0.rawBytes, as: UTF8.self) }
        return [
            person, read["patient"]?.string, reasons.joined(separator: ","),
            events.map { "events: \($0.joined(separator: ","))" },
        ].compactMap { $0 }.joined(separator: "  ")
    }
}
