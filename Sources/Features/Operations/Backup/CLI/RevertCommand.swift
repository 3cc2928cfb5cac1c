import CairnKit

struct RevertCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "revert", "Undo an import, or a person's writes since a time.",
        discussion: """
            It lists what it would change; --apply does it. Changed and deleted records get their \
            earlier content as a new version, and new ones are deleted. Records that somebody \
            changed later, erased records and files stay as they are, and are listed. Exits with 3 \
            if a record could not be read or written. See docs/operations/backup.md.
            """, examples: "--import register.csv",
        "--person me --since 2026-01-31T08:00:00Z --apply")

    @Option(
        name: .customLong("import"),
        help: "The name of a file, for its newest import, or the id of an import's Provenance.")
    var importName: String?
    @Option(help: "The id of the person whose writes to undo, or me.") var person: String?
    @Option(help: "From this time, such as 2026-01-31T08:00:00Z.") var since: String?
    @Option(help: "Up to this time. (default: now)") var until: String?
    @Flag(help: "Make the changes.") var apply = false
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard importName == nil ? person != nil && since != nil : person == nil else {
            throw ValidationError("specify either --import FILE, or --person ID and --since TIME")
        }
    }

    func run() async throws {
        var request = RevertRequest(
            importName: importName, person: person, since: since, until: until, apply: apply,
            offset: 0)
        var items = [RevertReport.Item]()
        while request.offset != nil {
            let call = try RevertRequest.route.call(body: request)
            let report = try call.decode(await server.send(call.request))
            request.since = report.since
            request.until = report.until
            request.offset = report.next
            items += report.items
            if !output.json { for item in report.items { Output.line(Self.line(item)) } }
        }
        if output.json {
            let report = RevertReport(
                since: request.since, until: request.until, total: items.count, items: items,
                next: nil)
            Output.json(try canonicalJSON(report))
        } else {
            summarize(items, request)
        }
        if items.contains(where: { $0.action == .fail }) { throw QuietExit(status: .refused) }
    }

    private static func line(_ item: RevertReport.Item) -> String {
        let version = item.version.map { " to version \($0)" } ?? ""
        let reason = item.reason.map { ": \($0)" } ?? ""
        return TerminalText.escaped("\(item.action.rawValue) \(item.record)\(version)\(reason)")
    }

    private func summarize(_ items: [RevertReport.Item], _ request: RevertRequest) {
        guard let since = request.since, let until = request.until else {
            return Output.line("nothing was written in that time")
        }
        let counts = Dictionary(grouping: items, by: \.action).mapValues(\.count)
        let words: KeyValuePairs<RevertReport.Item.Action, String> = [
            .restore: apply ? "restored" : "to restore", .delete: apply ? "deleted" : "to delete",
            .unchanged: "already as before", .keep: "left alone", .fail: "failed",
        ]
        let parts = words.compactMap { action, text in counts[action].map { "\($0) \(text)" } }
        Output.line("writes from \(since) to \(until): \(parts.joined(separator: ", "))")
        if importName != nil {
            if self.since == nil {
                Output.line("this is the newest import; --since takes earlier ones too")
            }
            Output.line("what it left in `cairn intake list` still waits there")
        }
        if !apply, counts[.restore] ?? counts[.delete] != nil {
            Output.line("nothing was changed; repeat with --apply")
        }
    }
}
