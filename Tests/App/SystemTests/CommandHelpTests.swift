import Foundation
import Testing

@Suite("The command line can be explored")
struct CommandHelpTests {
    private func text(of path: String) throws -> String {
        try String(contentsOf: CairnBinary.repository.appending(path: path), encoding: .utf8)
    }

    @Test(arguments: [["--help"], ["-h"], []])
    func theOverviewFitsAScreenAndHasTheGroupsOfTheReference(_ arguments: [String]) async throws {
        let help = try await CairnBinary.run(arguments)
        #expect(help.exit == 0 && help.stdout.count { $0 == "\n" } <= 60, "\(help)")
        // Each section after the exit codes is a table with commands in its first column.
        let reference = try text(of: "docs/reference/cli.md").components(separatedBy: "\n## ")
            .filter { $0.contains("| Command | Purpose |") }
            .map { section in
                let lines = section.components(separatedBy: "\n")
                let names = lines.filter { $0.hasPrefix("| `") }.flatMap { row in
                    row.components(separatedBy: "|")[1].matches(of: /`([a-z-]+)[^`]*`/)
                        .map { String($0.1) }
                }
                return [lines[0] + ":"] + Set(names).sorted()
            }
        let listed = help.stdout.components(separatedBy: "\n\n")
            .map { $0.components(separatedBy: "\n") }
            .filter { $0[0].hasSuffix(":") && $0[0] != "USAGE:" }
            .map { [$0[0]] + $0.dropFirst().flatMap { $0.split(separator: " ").map(String.init) } }
        #expect(!listed.isEmpty)
        #expect(listed == reference)
    }

    @Test(arguments: [
        (["serach", "Patient"], "did you mean `cairn search`?"),
        (["lod", "--help"], "did you mean `cairn load`?"),
        (["help", "presc"], "did you mean `cairn prescription`?"),
        (["scrub"], "did you mean `cairn vault scrub`?"),
        (["person", "lsit"], "did you mean `cairn person list`?"),
        (["vault", "provider", "drian"], "did you mean `cairn vault provider drain`?"),
        // Here the word could also be an argument of the default subcommand.
        (["share", "lsit"], "did you mean `cairn share list`?"),
        (["person", "xxxxxx"], "see `cairn person --help` for usage"),
    ]) func aMistypedCommandGetsASuggestion(_ arguments: [String], _ hint: String) async throws {
        let result = try await CairnBinary.run(arguments)
        #expect(result.exit == 2 && result.stderr.hasSuffix("\nhint: \(hint)\n"), "\(result)")
    }

    @Test func theManualPageIsCurrentAndComplete() async throws {
        let script = CairnBinary.repository.appending(path: "Scripts/generate-manual.py").path
        let made = try await ChildProcess(script, [try CairnBinary.path()]).result(
            timeoutSeconds: 120)
        try #require(made.exit == 0, "\(made.stderr)")
        let isCurrent = try made.stdout == text(of: "Packaging/cairn.1")
        #expect(
            isCurrent, "run Scripts/generate-manual.py .build/release/cairn > Packaging/cairn.1")
        let sections = Set(made.stdout.replacing("\\-", with: "-").components(separatedBy: "\n"))
        let missing = CommandTests.commands.map { $0.joined(separator: " ") }
            .filter { !sections.contains(".SS cairn \($0)") }
        #expect(missing.isEmpty)
    }

    @Test func anAdministratorIsToldWhichRoleErases() async throws {
        let bench = try await Bench.start("roles")
        let id = try await bench.create("Patient", Sample.patient(family: "Okafor"))
        let own = try await bench.client.get("/api/v1/people/me").object["id"] as? String
        _ = try await bench.server.run(["person", "revoke", "privacy-officer", own ?? ""])
        let result = try await bench.server.run([
            "erase", "Patient/\(id)", "--ground", "unlawful", "--out", bench.folder.path + "/cert",
        ])
        #expect(result.exit == 3 && result.stderr.contains("privacy-officer role"), "\(result)")
        #expect(!result.stderr.contains("requires the administrator"), "\(result)")
    }
}
