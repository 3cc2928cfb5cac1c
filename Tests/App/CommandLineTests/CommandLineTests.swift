import ArgumentParser
@testable import CLIKit
import ClientKit
@testable import CairnServer
@testable import Consent
@testable import Erasure
import FHIR
import LedgerCore
@testable import RecordsCLI
import Testing
@testable import cairn

@Suite struct CommandLineTests {
    private func parse<Command: ParsableCommand>(
        _ type: Command.Type, _ line: String...
    ) throws -> Command {
        try #require(try Cairn.parseAsRoot(line) as? Command)
    }

    @Test func loadTakesPathsAndOptions() throws {
        let command = try parse(
            LoadCommand.self, "load", "a", "b", "--patient", "p1", "--server", "http://x:1",
            "--json")
        #expect(command.paths == ["a", "b"])
        #expect(command.patient == "p1")
        #expect(command.server.server == "http://x:1")
        #expect(command.output.json)
        #expect(command.concurrency == 4)
    }

    @Test func proofNamesResourceOrRecord() throws {
        let id = String(repeating: "0f", count: 16)
        let whole = try parse(
            ProofCommand.self, "proof", "Patient/a", "--out", "f", "--version", "2",
            "--with-content")
        #expect(whole.target == "/api/v1/proofs/Patient/a?version=2&opening=true")
        let bare = try parse(ProofCommand.self, "proof", id, "--out", "f")
        #expect(bare.target == "/api/v1/proofs/\(id)")
        let since = try parse(ProofCommand.self, "proof", id, "--out", "f", "--since", "12")
        #expect(try since.request() == "/api/v1/proofs/\(id)?since=12")
        let both = try parse(
            ProofCommand.self, "proof", id, "--out", "f", "--with-state", "--since", "12")
        #expect(try both.request() == "/api/v1/proofs/\(id)?state=true&since=12")
    }

    @Test(arguments: [
        ["load"], ["load", "a", "--concurrency", "0"], ["load", "a", "--patient", "Patient/1"],
        ["put"], ["put", "a", "--id", "Binary/1"], ["put", "a", "--id", "1", "--resume", "b"],
        ["seal", "a", "--out", "b"], ["open", "--out", "b"], ["wallet", "card"],
        ["wallet", "print"], ["wallet", "restore", "a"],
        ["open", "a", "--out", "b", "--trust", "c"], ["open", "--proof", "a", "--out", "b"],
        ["get"], ["get", "Patient"], ["get", "Unheard/1"], ["search", "Unheard?x=1"],
        ["search", ""],
        ["proof", "zz", "--out", "f"], ["verify"], ["verify", "--proof", "f"],
        ["verify", "--data", "d", "--checkpoint", "f"],
        // A variable that was not set declassifies nothing, and permits nobody anything.
        ["consent", "give", "41", "--of", ""], ["consent", "give", "41", "--records", ","],
        ["consent", "give", "41", "--for", ""], ["consent", "refuse", "41", "--for", ""],
        ["consent", "give", "41", "--operation", ""],
        ["consent", "give", "41", "--operation", "x"],
        ["label", "set", "Observation/1", ""], ["person", "policy", "--restrict", ""],
        ["share", "41", "--with", "Clinic", "--records", ""],
        ["transaction", "12"], ["person", "grant", "nurse", "me"], ["person", "enrol"],
        ["person", "policy", "--delay-duties", "30,ifsg-7=soon"],
        ["wallet", "new", "--scheme", "rsa"], ["head", "--channel", "A b"], ["unheard"],
        ["load", "a", "--unheard"], ["sample"], ["sample", "--out", "a", "--patients", "0"],
        ["sample", "--out", "a", "--until", "2026-02-30"],
    ]) func wrongUsageEndsWithTwoAndSaysWhereToLook(_ line: [String]) async throws {
        #expect(await CommandRun<Cairn>.run(line, features: StandardFeatures.all) == .usage)
        do {
            _ = try Cairn.parseAsRoot(line)
            Testing.Issue.record("was parsed")
        } catch {
            let failure = CommandRun<Cairn>.usage(error, line)
            let text = failure.text(asJSON: false)
            #expect(text.hasPrefix("error: "))
            #expect(text.contains("\nhint: "))
            #expect(!text.contains("Usage:"))
            // Sentences alone end with a full stop.
            #expect(!text.split(separator: "\n").contains { $0.hasSuffix(".") }, "\(text)")
        }
    }

    /// More than to read has to be named, and what is forbidden is everything.
    @Test(
        arguments: [
            ([], ["read"], []), (["--operation", "write,read,read"], ["read", "write"], nil),
            (["--operation", "export"], ["export"], nil),
        ] as [([String], [String], [String]?)])
    func aConsentSaysWhatMayBeDone(
        _ more: [String], _ permitted: [String], _ forbidden: [String]?
    ) throws {
        let give = try Cairn.parseAsRoot(["consent", "give", "41"] + more) as? ConsentGiveCommand
        #expect(try give?.consent.operations(forbids: false) == permitted)
        let refuse =
            try Cairn.parseAsRoot(["consent", "refuse", "41"] + more) as? ConsentRefuseCommand
        #expect(try refuse?.consent.operations(forbids: true) == forbidden ?? permitted)
    }

    @Test(arguments: [
        ("20GiB", 20 << 30), ("1MiB", 1 << 20), ("2TiB", 2 << 40), ("GiB", nil), ("0GiB", nil),
        ("20", nil), ("20 GiB", nil), ("-1GiB", nil), ("9999999TiB", nil),
    ]) func aSizeHasAUnit(_ text: String, _ bytes: Int?) {
        #expect(HostingOptions.bytes(text) == bytes)
    }

    @Test func aSearchWithoutATypeIsToldSo() throws {
        _ = try Cairn.parseAsRoot(["search", "?_id=a"])
        let query = ""
        #expect(throws: (any Error).self) { try Cairn.parseAsRoot(["search", query]) }
        do {
            _ = try Cairn.parseAsRoot(["search", query])
        } catch {
            let text = CommandRun<Cairn>.usage(error, ["search", query]).message
            #expect(text == "the resource type is missing; write 'Type?parameters'")
        }
    }

    @Test(arguments: [
        ("0.0.0.0:80", "localhost", false), ("[::]:80", "localhost", false),
        ("localhost:80", "localhost", true), ("127.0.0.1:80", "127.0.0.1", true),
        ("[::1]:80", "[::1]", true), ("10.0.0.7:80", "10.0.0.7", false),
    ]) func wildcardListenAddressMapsToLocalhost(
        _ listen: String, _ host: String, _ isLoopback: Bool
    ) throws {
        let address = try #require(ListenAddress(listen))
        #expect(address.localHost == host)
        #expect(address.isLoopback == isLoopback)
    }

    @Test(arguments: [
        ["--help"], ["load", "--help"], ["help", "get"], ["--version"], ["wallet", "new", "-h"],
    ]) func helpIsNoError(_ line: [String]) async {
        #expect(await CommandRun<Cairn>.run(line, features: StandardFeatures.all) == .done)
    }

    @Test func everyCommandShowsExamplesAndExitCodes() {
        func check(_ command: any ParsableCommand.Type) {
            let text = command.configuration.discussion
            #expect(text.contains("EXAMPLES"), "\(command)")
            #expect(text.contains("EXIT CODES"), "\(command)")
            command.configuration.subcommands.forEach(check)
        }
        Cairn.configuration.subcommands.forEach(check)
    }

    @Test func failuresMapToExitCodes() {
        let answer = ClientError.Answer(code: "x", message: "no", hint: "")
        let pairs: [(ClientError, CommandStatus)] = [
            (.unreachable(server: "s", cause: "c"), .server),
            (.server(status: 500, answer), .server),
            (.refused(status: 403, answer), .refused), (.notFound(status: 404, answer), .refused),
            (.unexpected(what: "w"), .server), (.file(path: "p", cause: "c"), .usage),
        ]
        for (error, status) in pairs { #expect(CommandFailure(error).exit == status) }
    }

    /// The erasure is under way, and a second one would be refused.
    @Test func certificateTimeoutHintsAtTheFetchCommand() {
        let id = Digest.sha256([1])
        let answer = ClientError.Answer(code: "unavailable", message: "not finished", hint: "wait")
        let late = ErasureCertificateCommand.late(
            CommandFailure(ClientError.server(status: 503, answer)), id, "41.cert")
        #expect(late.exit == .server)
        let command = "cairn erasure certificate \(id) --out 41.cert"
        #expect(late.hint == "wait; then fetch the certificate with `\(command)`")
        let refused = CommandFailure(ClientError.refused(status: 409, answer))
        #expect(ErasureCertificateCommand.late(refused, id, "41.cert") == refused)
    }

    /// Whoever is called at night learns which disk it is.
    @Test func aNodeThatEndsSaysWhy() {
        struct Full: Error, CustomStringConvertible {
            let description = "/data/state: No space left on device"
        }
        let text = CommandFailure(ended: Full()).text(asJSON: false)
        #expect(text.contains("/data/state: No space left on device"))
        #expect(text.contains("\nhint: check that the data disks "))
    }

    @Test func failuresAreJSONWhereAsked() throws {
        let failure = CommandFailure(.refused, "forbidden", "no\u{1b}[2J", hint: "ask")
        let root = try JSONDocument(parsing: failure.text(asJSON: true).trimming()).root
        #expect(root["error"]?["code"]?.string == "forbidden")
        #expect(root["error"]?["hint"]?.string == "ask")
        #expect(failure.text(asJSON: false) == "error: no\\u{1b}[2J\nhint: ask\n")
    }
}

extension String {
    fileprivate func trimming() -> String { String(prefix { $0 != "\n" }) }
}

@Suite struct TerminalTextTests {
    @Test func controlCharactersAreEscaped() {
        #expect(
            TerminalText.escaped("a\u{1b}[31m\r\n\u{202e}b\u{9b}")
                == "a\\u{1b}[31m\\u{d}\\u{a}\\u{202e}b\\u{9b}")
        #expect(TerminalText.escaped("Ä 漢字 ok") == "Ä 漢字 ok")
    }

    /// Commands that are shown to be copied work as they stand.
    @Test(arguments: [
        ("a/scan-1.dcm", "a/scan-1.dcm"), ("Übersicht.pdf", "Übersicht.pdf"), ("", "''"),
        ("my scan.dcm", "'my scan.dcm'"), ("Ada's", #"'Ada'\''s'"#), ("$(x)", "'$(x)'"),
    ]) func namesAreQuotedForAShell(_ name: String, _ typed: String) {
        #expect(TerminalText.argument(name) == typed)
    }

    @Test func jsonKeepsItsMeaning() throws {
        let bytes = Array("{\"a\": \"x\u{7f}\u{85}\u{202e}é\"}".utf8)
        let shown = TerminalText.json(bytes)
        #expect(String(decoding: shown, as: UTF8.self) == #"{"a": "x\u007f\u0085\u202eé"}"#)
        let before = try JSONDocument(parsing: bytes)
        let after = try JSONDocument(parsing: shown)
        #expect(after.root["a"]?.string == before.root["a"]?.string)
    }

    @Test func prettyPrintingKeepsDigitsAndOrder() throws {
        let view = try JSONDocument(parsing: #"{"b":1.00,"a":[],"c":[{"d":null}],"e":{}}"#).root
        let text = String(decoding: PrettyJSON.format(view), as: UTF8.self)
        #expect(
            text == """
                {
                  "b": 1.00,
                  "a": [],
                  "c": [
                    {
                      "d": null
                    }
                  ],
                  "e": {}
                }
                """)
    }

    @Test func listsOfObjectsTakeALineForEachMember() throws {
        let view = try JSONDocument(
            parsing: #"{"keys":[{"id":"a","n":1},{"id":"b"}],"roles":["x","y"],"e":[]}"#
        ).root
        #expect(
            AnswerPrinting.lines(view, indent: 0) == [
                "keys:", "  - id: a", "    n: 1", "  - id: b", "roles: x, y", "e: none",
            ])
    }

    @Test func truncatedSearchReportsTheTotal() throws {
        let first = """
            {"link":[{"relation":"next","url":"u"}],"total":9,"entry":[{"resource":{"id":"1"}},
            {"resource":{"id":"2"},"search":{"mode":"include"}}]}
            """
        var pages = SearchPages(isBundle: false)
        pages.add(try JSONDocument(parsing: first).root)
        #expect(pages.note == "1 of 9 shown; --all shows the rest")
        pages.add(try JSONDocument(parsing: #"{"total":9}"#).root)
        #expect(pages.note == nil)
    }

    @Test func numbersAgreeWithTheirNouns() {
        #expect(Counted.text(1, "block") == "1 block")
        #expect(Counted.text(0, "block") == "0 blocks")
    }

    @Test func resourcesTakeOneLine() throws {
        let view = try JSONDocument(
            parsing:
                #"{"resourceType":"Observation","id":"1","effectiveDateTime":"2020-01-02T03:04:05Z","code":{"text":"Weight"}}"#
        ).root
        #expect(ResourceLine.text(view) == "Observation/1  2020-01-02  Weight")
    }

    @Test func resourceLineShowsEffectiveInstantNotLastUpdated() throws {
        let text = """
            {"resourceType":"Observation","id":"1","meta":{"lastUpdated":"2026-05-06T00:00:00Z"},
            "effectiveInstant":"2020-01-02T03:04:05.000Z","issued":"2021-01-01T00:00:00Z"}
            """
        #expect(
            ResourceLine.text(try JSONDocument(parsing: text).root) == "Observation/1  2020-01-02")
    }
}
