import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import NodeSupport

struct NetworkUsageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network usage", "Report transactions and bytes per member and month, for sharing costs.",
        discussion: """
            Counts the accepted transactions that each member's nodes submitted, by the month of \
            their block in UTC. Ledger bytes are stored by every node; record bytes are the padded \
            sizes of the versions written, which their custodian stores. The figures come from \
            the chain, so all members get the same.
            """, examples: "", "--from 2026-01 --to 2026-03 --csv > usage.csv")

    @Option(help: ArgumentHelp("The first month to report.", valueName: "yyyy-mm"))
    var from: String?
    @Option(help: ArgumentHelp("The last month to report.", valueName: "yyyy-mm")) var to: String?
    @Flag(help: "Print CSV with exact numbers, one row per member and month.") var csv = false
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard !(csv && output.json) else { throw ValidationError("use either --csv or --json") }
        for (name, text) in [("--from", from), ("--to", to)] {
            guard let text, text.utf8.count != "YYYY-MM".count || FHIRTime.range(text) == nil
            else { continue }
            throw ValidationError("\(name) \(text) is not a month; use YYYY-MM, such as 2026-03")
        }
        if let from, let to, from > to {
            throw ValidationError("--from \(from) is after --to \(to)")
        }
    }

    func run() async throws {
        let target = "/api/v1/network/usage" + RequestTarget.query(["from": from, "to": to])
        let body = try await server.withClient { client, _ in
            while true {
                let body = try await client.send(ClientRequest(.get, target)).body
                let report = try JSONDocument(parsing: body).root
                guard report["complete"]?.bool == false else { return body }
                Output.error("counted through block \(report.figure("throughBlock") ?? 0)\n")
            }
        }
        let report = try JSONDocument(parsing: body).root
        if output.json {
            Output.json(body)
        } else {
            (csv ? UsageOutput.csv(report) : UsageOutput.table(report)).forEach(Output.line)
        }
        if let first = report.figure("firstBlock"), first > 0 {
            Output.error(
                "warning: this node began from a snapshot, so blocks before \(first) are not "
                    + "counted; ask a node that has the whole chain\n")
        }
    }
}

/// A usage report for people and for spreadsheets.
enum UsageOutput {
    static func table(_ report: JSONView) -> [String] {
        let months = report.items("months")
        let through = "through block \(report.figure("throughBlock") ?? 0)"
        guard !months.isEmpty else { return ["no transactions in these months, \(through)"] }
        let isOneMonth = Set(months.map { $0.text("month") }).count == 1
        let rows = (months + (isOneMonth ? [] : report.items("totals"))).map { row in
            [
                row["month"]?.string ?? "total", row.text("name"), row.text("transactions"),
                percent(row.text("transactionsPercent")), row.size("ledgerBytes"),
                percent(row.text("ledgerBytesPercent")), row.size("recordBytes"),
            ]
        }
        let heading = ["month", "member", "transactions", "share", "ledger", "share", "records"]
        return TextTable.lines([heading] + rows, figuresFrom: 2) + [through]
    }

    /// With two decimals, so that a column lines up.
    private static func percent(_ number: String) -> String {
        let parts = number.split(separator: ".")
        return "\(parts.first ?? "0").\(((parts.dropFirst().first ?? "") + "00").prefix(2))%"
    }

    /// RFC 4180. The name comes first, where its quotes hold under any separator.
    static func csv(_ report: JSONView) -> [String] {
        let columns = [
            "member", "month", "transactions", "transactionsPercent", "ledgerBytes",
            "ledgerBytesPercent", "recordBytes",
        ]
        let rows = report.items("months").map { row in
            [CSVText.field(row.text("name"), .label)] + columns.map { row.text($0) }
        }
        return ([["name"] + columns] + rows).map { $0.joined(separator: ",") }
    }
}

/// Members of the network's reports, as table cells.
extension JSONView {
    func figure(_ name: String) -> UInt64? { self[name]?.numberText.flatMap { UInt64($0) } }

    /// A string or a number; a dash where it is missing.
    func text(_ name: String) -> String { self[name].flatMap { $0.string ?? $0.numberText } ?? "-" }

    func size(_ name: String) -> String { figure(name).map(ByteSize.text) ?? "-" }
}
