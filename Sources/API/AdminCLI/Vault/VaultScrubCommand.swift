import ArgumentParser
import CLIKit
import CairnClient
import FHIR

/// `cairn vault scrub`
struct VaultScrubCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scrub",
        abstract: "Have a node read and check every fragment now, and make good what is wrong.",
        discussion: """
            A node does so by itself, spread over a week (docs/operations/storage.md). What is \
            missing, rotten or misplaced is made again where it belongs. The scrub goes on when \
            this command is stopped, and when the node is killed and starts again. It ends with 1 \
            where something is not good afterwards, or could not be looked at.

            """
                + CommandStatus.discussion(examples: "  cairn vault scrub"))

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    private static let pauseMilliseconds = 300

    func run() async throws {
        let asJSON = output.json
        try await server.withClient { client, _ in
            let began = try await client.beginScrub()
            let progress = PercentDisplay(what: "looked over", isSilent: asJSON)
            while true {
                let answer = try await client.send(ClientRequest(.get, "/api/v1/storage"))
                let root = try JSONDocument(parsing: answer.body).root
                if let ended = root["lastScrub"], ended["beganMs"]?.numberText == "\(began)" {
                    progress.clear()
                    return try Self.tell(ended, asJSON: asJSON)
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
                Output.line(
                    "\(finding["kind"]?.string ?? ""): provider "
                        + "\(finding["provider"]?.string ?? ""), fragment "
                        + "\(finding["fragment"]?.string ?? ""): "
                        + (finding["mended"]?.bool == true ? "made again" : "not made again"))
            }
            func count(_ name: String) -> Int {
                scrub[name]?.numberText.flatMap { Int($0) } ?? 0
            }
            Output.line(
                "\(Counted.text(count("fragments"), "fragment")): \(count("missing")) missing, "
                    + "\(count("rotten")) rotten, \(count("misplaced")) misplaced, "
                    + "\(count("mended")) of these made good")
            if count("unseen") > 0 {
                Output.line(
                    "\(count("unseen")) could not be looked at: providers were away, or the "
                        + "catalogue is damaged")
            }
        }
        if !isWhole { throw QuietExit(status: .checkFailed) }
    }
}
