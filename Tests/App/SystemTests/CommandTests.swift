import Foundation
import TestSupport
import Testing

@Suite("The commands speak plainly", .serialized)
struct CommandTests {
    static let commands = [
        ["demo"],
        ["serve"], ["load"], ["put"], ["get"], ["search"], ["token"], ["link"], ["wallet"],
        ["wallet", "new"],
        ["wallet", "show"], ["wallet", "list"], ["person"], ["person", "list"],
        ["person", "show"], ["person", "enrol"], ["person", "grant"], ["person", "revoke"],
        ["person", "add-key"], ["person", "revoke-key"], ["person", "leave"],
        ["person", "plan-recovery"], ["person", "recover"], ["person", "policy"],
        ["person", "applications"],
        ["head"], ["transaction"],
        ["network"], ["network", "invite"], ["network", "requests"], ["network", "admit"],
        ["network", "contracts"], ["network", "activate"], ["network", "proposals"],
        ["network", "keys"], ["network", "strike"], ["network", "role"],
        ["network", "ordering"], ["network", "ordering", "etcd"], ["network", "quorum"],
        ["network", "add-node"], ["network", "retire-node"], ["network", "switchover"],
        ["network", "failover"], ["network", "require-replica"],
        ["channel"], ["channel", "create"], ["channel", "list"], ["channel", "add-member"],
        ["channel", "close"],
        ["proof"], ["disclose"], ["verify"], ["sample"], ["bench"], ["snapshot"],
        ["snapshot", "export"],
        ["snapshot", "verify"], ["backup"], ["restore"], ["revert"], ["audit"], ["audit", "diff"],
        ["audit", "erasure"], ["erase"], ["erasure"], ["erasure", "list"], ["erasure", "approve"],
        ["erasure", "refuse"], ["erasure", "appeal"], ["erasure", "certificate"],
        ["erasure", "hold"], ["erasure", "lift"], ["erasure", "retention"], ["erasure", "show"],
        ["share"], ["share", "open"], ["share", "list"], ["share", "end"], ["find"],
        ["consent"], ["consent", "give"], ["consent", "refuse"], ["consent", "list"],
        ["consent", "end"], ["directory"], ["duty"], ["duty", "open"], ["duty", "list"],
        ["duty", "end"], ["portal"], ["portal", "key"], ["portal", "connect"],
        ["emergency"], ["emergency", "open"], ["emergency", "choose"], ["emergency", "list"],
        ["emergency", "review"],
        ["access-log"], ["access-log", "list"], ["access-log", "save"], ["access-log", "check"],
        ["escrow"], ["secrets"], ["vault"],
        ["vault", "scrub"], ["vault", "where"], ["vault", "provider"],
        ["vault", "provider", "list"], ["vault", "provider", "add"],
        ["vault", "provider", "drain"], ["vault", "provider", "remove"], ["vault", "rebuild"],
        ["vault", "provider", "replace"], ["vault", "provider", "claim"], ["vault", "accept-loss"],
        ["seal"], ["open"], ["fhirpath"], ["wallet", "card"], ["wallet", "print"],
        ["wallet", "restore"],
        ["network", "status"], ["network", "usage"], ["hand-over"], ["doctor"],
        ["init"], ["move"], ["resume"],
        ["clock"], ["clock", "confirm"], ["backup", "verify"],
        ["hand-over", "accept"], ["access-log", "report"], ["open-chart"],
        ["client"], ["client", "add"], ["client", "list"], ["client", "remove"],
        ["client", "service"],
        ["receiver"], ["receiver", "list"], ["receiver", "approve"], ["receiver", "stop"],
        ["guest"], ["guest", "add"], ["guest", "list"], ["guest", "link"], ["guest", "stop"],
        ["guest", "start"], ["guest", "hand-over"], ["guest", "remove"],
        ["outbox"], ["outbox", "list"], ["outbox", "release"], ["outbox", "discard"],
        ["cross-border"], ["cross-border", "lookup"], ["cross-border", "dispense"],
        ["cross-border", "list"], ["cross-border", "show"], ["cross-border", "undo"],
        ["cross-border", "claim"], ["cross-border", "confirm"],
        ["abroad"], ["abroad", "pass"], ["abroad", "list"], ["abroad", "withdraw"],
        ["abroad", "receipt"], ["abroad", "open"], ["abroad", "note"],
        ["bridge"], ["bridge", "add"], ["bridge", "list"], ["bridge", "remove"],
        ["anchor"], ["anchor", "status"], ["anchor", "invoice"], ["anchor", "lock"],
        ["anchor", "withdraw"], ["anchor", "redeploy"],
        ["program"], ["program", "new"], ["program", "test"], ["program", "deploy"],
        ["program", "call"], ["program", "query"], ["program", "list"], ["program", "state"],
        ["program", "events"], ["program", "pause"], ["program", "resume"],
        ["epcis"], ["epcis", "capture"], ["epcis", "events"],
        ["pack"], ["pack", "verify"], ["pack", "journey"], ["pack", "stock"],
        ["pack", "shipments"],
        ["pack", "register"], ["pack", "location"], ["pack", "commission"], ["pack", "aggregate"],
        ["pack", "unpack"], ["pack", "ship"], ["pack", "receive"], ["pack", "cancel"],
        ["pack", "temperature"], ["pack", "dispense"], ["pack", "undo"], ["pack", "destroy"],
        ["pack", "recall"], ["pack", "move"], ["pack", "exit"],
        ["cohort"], ["cohort", "count"],
        ["release"], ["release", "ask"], ["release", "list"], ["release", "fetch"],
        ["release", "policy"], ["approve"], ["inbox"],
        ["patient"], ["patient", "queue"], ["patient", "links"], ["patient", "link"],
        ["patient", "merge"], ["patient", "unlink"],
        ["terminology"], ["terminology", "import"], ["terminology", "list"],
        ["terminology", "search"], ["formulary"], ["formulary", "starter"],
        ["formulary", "validate"], ["formulary", "import"], ["test-catalogue"],
        ["test-catalogue", "starter"],
        ["test-catalogue", "validate"], ["test-catalogue", "export"], ["test-catalogue", "import"],
        ["prescription"], ["prescription", "check"],
        ["prescription", "token"], ["prescription", "status"],
        ["prescription", "dispense"], ["prescription", "cancel"], ["prescription", "undo"],
        ["prescription", "worklist"], ["prescription", "stock"], ["prescription", "count"],
        ["claim"], ["claim", "submit"], ["claim", "list"], ["claim", "show"], ["claim", "decide"],
        ["claim", "pay"], ["claim", "confirm"], ["claim", "cancel"], ["claim", "appeal"],
        ["claim", "dispute"], ["claim", "proof"], ["claim", "reopen"], ["claim", "refund"],
        ["policy"], ["policy", "request"], ["policy", "issue"], ["policy", "sign"],
        ["policy", "end"], ["policy", "list"], ["policy", "show"], ["policy", "check"],
        ["policy", "plans"], ["policy", "add-plan"], ["policy", "insurers"],
        ["validate"], ["profile"], ["profile", "list"], ["profile", "require"],
        ["profile", "unrequire"], ["profile", "uninstall"],
        ["view"], ["view", "run"],
        ["study"], ["study", "propose"], ["study", "approve"], ["study", "decline"],
        ["study", "list"], ["study", "show"], ["study", "close"], ["study", "consent"],
        ["study", "policy"],
        ["study", "extract"], ["study", "allow-extracts"], ["study", "verify-extract"],
        ["study", "fit"], ["study", "models"], ["study", "predict"],
        ["trial"], ["trial", "publish"], ["trial", "list"], ["trial", "show"],
        ["trial", "protocol"], ["trial", "candidates"], ["trial", "invite"], ["trial", "enrol"],
        ["trial", "decline"], ["trial", "withdraw"],
        ["peer-support"], ["peer-support", "list"], ["peer-support", "join"],
        ["peer-support", "find"], ["peer-support", "send"], ["peer-support", "read"],
        ["peer-support", "block"], ["peer-support", "leave"],
        ["survey"], ["survey", "create"], ["survey", "list"], ["survey", "token"],
        ["survey", "answer"], ["survey", "close"],
        ["genome"], ["genome", "add"], ["genome", "variants"], ["genome", "count"],
        ["public-health"], ["public-health", "enable"], ["public-health", "disable"],
        ["public-health", "status"], ["public-health", "conditions"], ["public-health", "cases"],
        ["public-health", "case"], ["public-health", "counts"],
        ["intake"], ["intake", "list"], ["intake", "show"], ["intake", "replay"],
        ["intake", "discard"],
        ["signal"], ["signal", "show"], ["signal", "window"], ["signal", "annotations"],
        ["signal", "heart-rate"],
        ["device"], ["device", "key"], ["device", "enrol"], ["device", "list"],
        ["device", "policy"], ["device", "revoke"], ["device", "sign"], ["device", "send"],
        ["device", "alerts"], ["device", "acknowledge"],
        ["label"], ["label", "set"], ["label", "show"], ["label", "renew"],
    ]

    /// One process gives the texts of all commands. The soak also runs each with `--help`.
    @Test func helpShowsExamplesAndExitCodes() async throws {
        let root = try await HelpDump.root()
        for command in Self.commands {
            let found = try command.reduce(root) { parent, name in
                try #require(parent.subcommands?.first { $0.commandName == name }, "\(command)")
            }
            expectHelp(found.discussion ?? "", of: command)
        }
        for command in Self.commands.prefix(Soak.times(10, long: .max)) {
            let help = try await CairnBinary.run(command + ["--help"])
            #expect(help.exit == 0 && help.stderr.isEmpty)
            expectHelp(help.stdout, of: command)
        }
    }

    private func expectHelp(_ help: String, of command: [String]) {
        #expect(help.contains("EXAMPLES:\n  "), "\(help)")
        let examples = (help.components(separatedBy: "EXAMPLES:\n").last ?? "")
            .components(separatedBy: "\n\n")[0].split(separator: "\n")
        // Each on a line of its own, to be copied.
        #expect(!examples.isEmpty && examples.allSatisfy { $0.contains("cairn ") }, "\(help)")
        #expect(examples.allSatisfy { $0.count < 80 }, "\(help)")
        let name = "cairn \(command.joined(separator: " "))"
        #expect(examples.contains { $0.contains(name) }, "\(help)")
        #expect(help.contains("EXIT CODES: 0 done, 1 "), "\(help)")
        #expect(!help.contains("\\"), "\(help)")
    }

    /// A command that is new is in this list, too.
    @Test func everyCommandIsListed() async throws {
        let help = try await CairnBinary.run(["help"])
        let listed = help.stdout.components(separatedBy: "SUBCOMMANDS:\n").dropFirst()
            .flatMap { $0.split(separator: "\n") }
            .filter { $0.hasPrefix("  ") && !$0.hasPrefix("   ") && !$0.hasPrefix("  See") }
            .compactMap { $0.split(separator: " ").first.map(String.init) }
        #expect(Set(listed) == Set(CommandTests.commands.map { $0[0] }))
    }

    private func expect(
        _ result: CommandResult, _ exit: Int32, saying words: String = "",
        _ place: SourceLocation = #_sourceLocation
    ) {
        #expect(result.exit == exit, "\(result)", sourceLocation: place)
        let lines = result.stderr.split(separator: "\n", omittingEmptySubsequences: false)
        // Only the server knows the hint for its refusal, and it may have none.
        let hasHint = lines.count == 3 && lines[1].hasPrefix("hint: ")
        #expect(
            lines[0].hasPrefix("error: ") && (hasHint || exit == 3 && lines.count == 2),
            "\(result)", sourceLocation: place)
        #expect(
            words.isEmpty || result.stderr.contains(words), "\(result)", sourceLocation: place)
    }

    /// The same failure as one JSON object on standard error.
    private func expectJSON(_ result: CommandResult, _ exit: Int32) throws {
        #expect(result.exit == exit, "\(result)")
        let error = try #require(try JSONText(Data(result.stderr.utf8))["error"], "\(result)")
        for name in ["code", "message"] + (exit == 3 ? [] : ["hint"]) {
            #expect(error[name]?.text?.isEmpty == false, "\(name): \(result)")
        }
    }

    @Test func wrongUsageIs2() async throws {
        for arguments in [
            ["fly"], ["get"], ["get", "Patient"], ["search", "Starship?x=y"], ["load"],
            ["get", "Patient/1", "--frobnicate"], ["verify"], ["proof", "Patient/1"],
            ["wallet", "show", "/nowhere/x.wallet"], ["bench", "nothing"],
            ["serve", "--listen", "nowhere"], ["serve", "--config", "/nowhere"],
            ["verify", "--proof", "/nowhere", "--trust", "/nowhere"],
            ["verify", "--data", "/nowhere"], ["load", "--concurrency", "0", "x"],
            ["sample"], ["sample", "--out", "/dev/null"],
            ["sample", "--out", "/nowhere/x", "--until", "2026-02-30"],
        ] {
            expect(try await CairnBinary.run(arguments), 2)
            try expectJSON(try await CairnBinary.run(arguments + ["--json"]), 2)
        }
    }

    @Test func refusalsAre3() async throws {
        let bench = try await Bench.start("commands")
        for arguments in [
            ["get", "Patient/nobody"], ["search", "Patient?nickname=x"],
            ["proof", "Patient/nobody", "--out", bench.folder.url("x").path],
            ["transaction", String(repeating: "0", count: 64)],
            ["person", "show", String(repeating: "0", count: 32)], ["head", "--channel", "other"],
        ] {
            expect(try await bench.server.run(arguments), 3)
            try expectJSON(try await bench.server.run(arguments + ["--json"]), 3)
        }
        #expect(!FileManager.default.fileExists(atPath: bench.folder.url("x").path))
        let bad = try bench.file("bad.json", #"{"resourceType":"Patient","gender":"m"}"#)
        let load = try await bench.server.run(["load", bad])
        #expect(load.exit == 3 && load.stdout.contains("1 failed"), "\(load)")
        #expect(load.stderr.contains("Patient.gender"), "\(load)")
    }

    @Test func nobodyThereIs4() async throws {
        let bench = try await Bench.start("commands")
        let id = try await bench.create("Patient", Sample.patient(family: "Okafor"))
        try await bench.server.kill()
        let file = try bench.file("patient.json", Sample.patient(family: "Byron"))
        for arguments in [
            ["get", "Patient/\(id)"], ["search", "Patient"], ["token"], ["head"],
            ["load", file], ["person", "list"],
        ] {
            let result = try await bench.server.run(arguments)
            expect(result, 4, saying: "hint: ")
            try expectJSON(try await bench.server.run(arguments + ["--json"]), 4)
        }
    }

    @Test func optionsGoBeforeTheEnvironment() async throws {
        let bench = try await Bench.start("commands")
        let wallet = bench.server.wallet
        let elsewhere = try TempFolder("elsewhere")
        expect(
            try await CairnBinary.run(
                ["token"], environment: ["CAIRN_SERVER": bench.server.url],
                folder: elsewhere.path), 2, saying: "CAIRN_WALLET")
        expect(
            try await CairnBinary.run(
                ["token"], environment: ["CAIRN_WALLET": wallet, "CAIRN_SERVER": "nonsense"]),
            2, saying: "nonsense")
        let named = try await CairnBinary.run(
            ["token", "--server", bench.server.url, "--wallet", wallet],
            environment: ["CAIRN_SERVER": "http://127.0.0.1:1", "CAIRN_WALLET": "/nowhere"])
        #expect(named.exit == 0, "\(named)")
    }

    @Test func openWalletFilesAreRefused() async throws {
        let bench = try await Bench.start("commands")
        let mode = { (mode: Int) in
            try FileManager.default.setAttributes(
                [.posixPermissions: mode], ofItemAtPath: bench.server.wallet)
        }
        let made = try FileManager.default.attributesOfItem(atPath: bench.server.wallet)
        #expect(made[.posixPermissions] as? Int == 0o600)
        for open in [0o644, 0o604, 0o660] {
            try mode(open)
            expect(try await bench.server.run(["token"]), 2, saying: "chmod 600")
        }
        try mode(0o600)
        #expect(try await bench.server.run(["token"]).exit == 0)
    }

    /// They would be enrolled, and could write nothing.
    @Test func nobodyOfAnotherNetworkIsEnrolled() async throws {
        let bench = try await Bench.start("commands")
        let made = try await bench.server.run(
            ["wallet", "new", "--out", bench.folder.url("ada.wallet").path])
        let lines = made.stdout.split(separator: "\n").map {
            $0.hasPrefix("network ") ? "network \(String(repeating: "0", count: 64))" : String($0)
        }
        let other = try bench.file("ada.public", lines.joined(separator: "\n"))
        let enrolled = try await bench.server.run(
            ["person", "enrol", "--wallet-public", other, "--role", "nurse"])
        expect(enrolled, 2, saying: "belongs to another network")
    }

    @Test func walletsAreMadeShownAndListed() async throws {
        let bench = try await Bench.start("wallets")
        for scheme in ["ed25519", "p256"] {
            let file = bench.folder.url("\(scheme).wallet").path
            let made = try await bench.server.run(
                ["wallet", "new", "--out", file, "--scheme", scheme, "--label", "Ada Byron"])
            #expect(made.exit == 0 && made.stdout.contains("key \(scheme):"), "\(made)")
            let mode = try FileManager.default.attributesOfItem(atPath: file)[.posixPermissions]
            #expect(mode as? Int == 0o600)
            let before = try Data(contentsOf: URL(filePath: file))
            let again = try await bench.server.run(["wallet", "new", "--out", file])
            expect(again, 2)
            #expect(try Data(contentsOf: URL(filePath: file)) == before)
            let shown = try await CairnBinary.run(["wallet", "show", file, "--json"])
            let json = try JSONText(Data(shown.stdout.utf8))
            #expect(json["label"]?.text == "Ada Byron")
            #expect(json["keys"]?.items.count == 1)
            #expect(made.stdout.contains(try #require(json["person"]?.text)))
        }
        let list = try await CairnBinary.run(["wallet", "list", bench.folder.path])
        #expect(list.stdout.split(separator: "\n").count == 2, "\(list)")
        let offline = try await CairnBinary.run([
            "wallet", "new", "--out", bench.folder.url("c.wallet").path, "--genesis",
            bench.server.data + "/genesis.cairn",
        ])
        #expect(offline.exit == 0, "\(offline)")
    }
}
