import Foundation
import LedgerCore
import Testing

@Suite("Two members run a program from the command line")
struct ProgramCommandTests {
    /// What version 2 adds to the counter.
    private static let upgrade = """
        #include "cairn.h"
        CAIRN_METHOD(echo) {
            char text[100];
            int size = cairn_input(text, sizeof text);
            cairn_set(text, size, text, size);
            cairn_output(text, size);
        }
        CAIRN_METHOD(fill) {
            for (int i = 0; i < 150; i++) cairn_set((char[]){'z', i}, 2, CAIRN_TEXT("filled"));
        }
        """

    @Test(.soak) func fromTheVoteToAnUpgrade() async throws {
        let project = try await ProgramProject("c")
        try await project.build()
        let network = try await Network.pair()
        let main = Ledger(network, "main")
        let trade = Ledger(network, "trade")
        let unreachable = try await network.second()
            .run(["channel", "create", "trade", "--member", "Hospital"])
        #expect(unreachable.exit == 3 && unreachable.stderr.contains("cannot reach this node"))
        for (server, other) in [(network.hospital, "Clinic"), (try network.second(), "Hospital")] {
            let agreed = try await server.run(["channel", "create", "trade", "--member", other])
            try #require(agreed.exit == 0, "\(agreed)")
        }
        let digest = Digest.sha256([UInt8](try Data(contentsOf: URL(filePath: project.module))))
        for ledger in [main, trade] {
            try await Network.eventually("it takes transactions") {
                let call = try await ledger.result(["call", "counter", "add", "1"])
                return (call.stderr.contains("has no program counter"), "\(call)")
            }
            try await ledger.decide(["deploy", project.module], "counter, with SHA-256 \(digest)")
            #expect(try await ledger.run("call", "counter", "add", "40").hasSuffix("output: 40\n"))
        }
        #expect(try await trade.run("deploy", project.module).contains("has this code already"))
        try await trade.refuses(["call", "counter", "add", "x"], "program refused: not-a-number")
        try await trade.refuses(["query", "counter", "add", "1"], "program-read-only")
        try await trade.refuses(["query", "count", "total"], "its programs are: counter")
        try await trade.refuses(["call", "counter", "sub", "1"], "no such method; nothing was")
        try await main.refuses(["call", "rebate", "agree", "1999"], "main has no program rebate")
        try await trade.refuses(["pause", "count"], "trade has no program count")
        try await Ledger(network, "other").refuses(["list"], "channel")

        try await trade.decide(["pause", "counter"], "pause the program counter")
        try await trade.refuses(["call", "counter", "add", "1"], "program-paused")
        try project.write(Self.upgrade, to: "more.c")
        try await project.build()
        try await trade.decide(["deploy", project.module], "version 2 of the program counter")
        #expect(try await trade.run("list").hasPrefix("counter  version 2  paused"))
        #expect(try await main.run("list").hasPrefix("counter  version 1  running  \(digest)"))
        try await trade.decide(["resume", "counter"], "resume the program counter")
        let called = try await trade.run("call", "counter", "add", "--hex", "32", "--json")
        #expect(called.contains(#""text":"42""#) && !called.contains(#""text":"40""#))
        #expect(try await trade.run("query", "counter", "total") == "42\n")
        #expect(try await main.run("query", "counter", "total") == "40\n")
        try await textStaysText(trade)
    }

    private func textStaysText(_ trade: Ledger) async throws {
        var printed = ""
        for text in ["<b>bold</b>", "\u{1b}[2J", "a\u{202e}b", "one\rtwo"] {
            printed += try await trade.run("call", "counter", "echo", text)
        }
        let client = try await trade.network.hospital.client()
        let page = try await client.get("/programs/counter?channel=trade").text
        #expect(page.contains("&lt;b&gt;bold") && !page.contains("<b>bold"))
        #expect(page.contains("0x1b5b324a") && page.contains("output</strong>Hospital"))
        #expect(!page.unicodeScalars.contains("\u{202e}"))

        _ = try await trade.run("call", "counter", "fill")
        printed += try await trade.run("state", "counter") + trade.run("events", "counter")
        #expect(printed.ranges(of: "filled").count == 150 && printed.contains(#"one\u{d}two"#))
        #expect(Set(printed.unicodeScalars).isDisjoint(with: ["\u{1b}", "\u{202e}", "\r"]))
        #expect(try await client.get("/programs/counter?channel=trade").text.contains(">Next<"))
        #expect(try await client.get("/api/v1/programs/counter/state?from=x").status == 400)
    }

    /// Runs `cairn program` at the hospital, which orders, on one channel.
    private struct Ledger {
        let network: Network
        let channel: [String]

        init(_ network: Network, _ name: String) {
            self.network = network
            channel = ["--channel", name]
        }

        func result(_ arguments: [String]) async throws -> CommandResult {
            try await network.hospital.run(["program"] + arguments + channel)
        }

        func run(_ arguments: String...) async throws -> String {
            let result = try await result(arguments)
            try #require(result.exit == 0, "\(result)")
            return result.stdout
        }

        func refuses(_ arguments: [String], _ words: String) async throws {
            let result = try await result(arguments)
            #expect(result.exit == 3 && result.stderr.contains(words), "\(result)")
        }

        /// Proposes a change, which the clinic approves once it has read `words` about it.
        func decide(_ arguments: [String], _ words: String) async throws {
            let before = try await run("list")
            let id = try Network.proposal(await result(arguments))
            let clinic = try network.second()
            try await Network.eventually("the clinic sees the proposal") {
                let known = try await clinic.run(["network", "proposals"] + channel)
                return (known.stdout.contains(words), "\(known)")
            }
            let page = try await clinic.client().get("/programs").text
            #expect(page.contains(words) && page.contains("cairn network approve \(id)"))
            #expect(try await run("list") == before)
            let approved = try await clinic.run(["network", "approve", id] + channel)
            try #require(approved.stdout.contains("carried-out"), "\(approved)")
        }
    }
}
