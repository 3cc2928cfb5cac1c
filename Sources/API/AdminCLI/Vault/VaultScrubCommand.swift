import ArgumentParser
import CLIKit
import ClientKit
import FHIR

struct VaultScrubCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "vault scrub", "Check every fragment now and repair any damage.",
        discussion: """
            A node also scrubs automatically, spread over a week (docs/operations/storage.md). \
            Missing, corrupt and misplaced fragments are rebuilt on the correct backend. The scrub \
            continues if this command is interrupted, and resumes after a node restart. The exit \
            code is 1 if damage remains or some fragments could not be checked.

            """, examples: "")

    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    private static let pauseMilliseconds = 300

    func run() async throws {
        try await server.withClient { client, _ in
            let began = try await client.beginScrub()
            let progress = PercentDisplay(what: "checked", isSilent: output.json)
            while true {
                let answer = try await client.send(ClientRequest(.get, "/api/v1/storage"))
                let root = try JSONDocument(parsing: answer.body).root
                if let ended = root["lastScrub"], ended["beganMs"]?.numberText == "\(began)" {
                    progress.clear()
                    return try Self.tell(ended, asJSON: output.json)
                }
                progress.show(
                    root["scrub"]?["percent"]?.numberText ?? "0", problem: root["problem"]?.string)
                try await Task.sleep(for: .milliseconds(Self.pauseMilliseconds))
            }
        }
    }

    private static func tell(_ scrub: JSONView, asJSON: Bool) throws {
        let isWhole = scrub["whole"]?.bool == true
        if asJSON {
            Output.json(Array(scrub.rawBytes))
        } else {
            for finding in scrub["findings"].map({ Array($0.elements) }) ?? [] {
                let kind = finding["kind"]?.string ?? ""
                Output.line(
                    "\(kind == "rotten" ? "corrupt" : kind): backend "
                        + "\(finding["provider"]?.string ?? ""), fragment "
                        + "\(finding["fragment"]?.string ?? ""): "
                        + (finding["mended"]?.bool == true ? "repaired" : "not repaired"))
            }
            func count(_ name: String) -> Int {
                scrub[name]?.integer ?? 0
            }
            Output.line(
                "\(Counted.text(count("fragments"), "fragment")): \(count("missing")) missing, "
                    + "\(count("rotten")) corrupt, \(count("misplaced")) misplaced, "
                    + "\(count("mended")) repaired")
            if count("unseen") > 0 {
                Output.line(
                    "\(count("unseen")) could not be checked: backends were unavailable, or the "
                        + "catalogue is damaged")
            }
        }
        if !isWhole { throw QuietExit(status: .checkFailed) }
    }
}
