import Testing

/// Every rule is shown something bad, so that none of them is deaf.
@Suite("Each rule can fail")
struct RuleSelfTests {
    private func file(_ path: String, _ text: String) -> SourceFile {
        SourceFile(path: path, text: text)
    }

    @Test func commentsAndLiteralsAreNotCode() {
        let text = #"""
            let a = "try! \(call("x", as! 3)) //" // try!
            /* try! /* nested */ try! */ let b = try! c()
            let d = #"raw "quoted" \(try!) "#
            """#
        let code = SwiftCode(text)
        #expect(code.offsets(of: "try!").map(code.line) == [2])
        #expect(code.offsets(of: "as!").map(code.line) == [1])
        #expect(code.bytes.count == text.utf8.count)
        #expect(
            SwiftCode("\"\"\"\n try! \"quoted\"\n\"\"\"; as!").lines.last?.hasSuffix("as!") == true)
        #expect(SwiftCode("fingerprint(); x.print()").offsets(of: "print(").isEmpty)
    }

    @Test func longFilesAreSeen() {
        let text = String(repeating: "let a = 1\n", count: 401)
        #expect(
            SizeRules.longFiles([file("Sources/Services/RecordStore/A.swift", text)]).count == 1)
        #expect(
            SizeRules.longFiles([
                file("Sources/Services/RecordStore/A.swift", String(text.dropLast(10)))
            ]) == [])
    }

    @Test func longLinesAreSeen() {
        let good = String(repeating: "ä", count: 100)
        #expect(SizeRules.longLines(file("a.swift", good)).isEmpty)
        #expect(SizeRules.longLines(file("a.swift", "\n" + good + "x")).map(\.line) == [2])
        let data = "    #\"" + good + "\"#,"
        #expect(SizeRules.longLines(file("Tests/A/a.swift", data)).isEmpty)
        #expect(SizeRules.longLines(file("Sources/A/a.swift", data)).count == 1)
        #expect(SizeRules.longLines(file("Tests/A/a.swift", "// " + good)).count == 1)
    }

    @Test func longFunctionsAreSeen() {
        let body = String(repeating: "    work()\n", count: 69)
        let long = "struct S {\n  func long(_ f: () -> Void = { }) throws\n  {\n\(body)  }\n}\n"
        let found = SizeRules.longFunctions(file("a.swift", long))
        #expect(found.map(\.line) == [2])
        let code = SwiftCode(
            """
            protocol P { func need() -> Int
                var x: Int { get } }
            func short<T>(_ t: T) where T: P { if true { } }
            init?(a: [Int]) { self.init() }
            """)
        #expect(
            Functions.all(in: code) == [
                .init(name: "short", firstLine: 3, lines: 1),
                .init(name: "init", firstLine: 4, lines: 1),
            ])
    }

    @Test(arguments: BannedConstruct.all.map(\.token))
    func bannedConstructsAreSeen(_ token: String) throws {
        let construct = try #require(BannedConstruct.all.first { $0.token == token })
        let target = construct.targets?.min() ?? "LedgerCore"
        let layer = Imports.layers.contains(target) ? target : "Core"
        let bad = file("Sources/\(layer)/\(target)/A.swift", "let a = \(token)\n")
        #expect(construct.findings(in: bad).count == 1)
        #expect(construct.findings(in: file(bad.path, "// \(token)\n")).isEmpty)
    }

    @Test func purityBindsPureTargetsOnly() throws {
        let clock = try #require(BannedConstruct.all.first { $0.token == "ContinuousClock" })
        #expect(
            clock.findings(in: file("Sources/Services/RecordStore/A.swift", "ContinuousClock()"))
                .isEmpty)
        #expect(!clock.findings(in: file("Sources/Core/FHIR/A.swift", "ContinuousClock()")).isEmpty)
        let print = try #require(BannedConstruct.all.first { $0.token == "print(" })
        #expect(print.findings(in: file("Sources/API/CLIKit/A.swift", "print(1)")).isEmpty)
    }

    @Test func unfinishedMarksAreSeen() {
        let mark = ["TO", "DO"].joined()
        #expect(UnfinishedMarks.findings(in: file("a.swift", "// \(mark): later")).count == 1)
        #expect(UnfinishedMarks.findings(in: file("a.swift", "let \(mark)s = 1")).isEmpty)
    }

    @Test(arguments: [
        ("var seen: Set<Int> = []\nfor x in seen {", 1),
        ("let map: [Int: Int] = [:]\nlet a = map.map { $0 }", 1),
        ("let map = [Int: Int]()\nfor key in map.keys {", 1),
        ("let map: [Int: Int] = [:]\nfor x in map.sorted(by: <) {", 0),
        ("let list: [Int] = []\nfor x in list {", 0),
        ("var list: [(a: Int, b: Int)] { [] }\nlet a = list.map { $0.a }", 0),
        ("let map: [Int: Int] = [:]\nlet a = map\n    .map { $0 }", 0),
    ])
    func unsortedIterationIsSeen(_ text: String, _ count: Int) {
        let found = UnsortedIteration.findings(in: file("Sources/Core/Contracts/A.swift", text))
        #expect(found.count == count)
        #expect(
            UnsortedIteration.findings(in: file("Sources/Services/RecordStore/A.swift", text))
                .isEmpty)
    }

    @Test(arguments: [
        ("(self.a, self.b) = (a, b)", 1), ("    let (a, b) = (f(1, 2), [3, 4])\n", 1),
        ("var (a, b): (Int, Int) = try await (\n    f(), g()\n)", 1),
        ("if c { (a, b) = (1, 2) }", 1), ("case .x: (a, b) = (b, a + 1)", 1),
        ("(a.x, b[0]) = (b[0], a.x)", 0), ("let (a, b) = pair()", 0),
        ("let (a, b) = (x, y).sorted()", 0), ("let (a, b) = c ? (1, 2) : (3, 4)", 0),
        ("if (a, b) == (1, 2) {}", 0), ("// (a, b) = (1, 2)", 0),
        ("var pair: (a: Int, b: Int) = (1, 2)", 0),
    ])
    func tupleAssignmentsAreSeen(_ text: String, _ count: Int) {
        #expect(TupleAssignments.findings(in: file("a.swift", text)).count == count)
    }

    @Test(arguments: [
        ("Mutex<(@Sendable () -> Void)?>(nil)", 1), ("Watched<(count: Int, run: () -> Int)>", 1),
        ("typealias Run =\n    @Sendable () -> Void\nlet run = Mutex<Run?>(nil)", 1),
        ("typealias Run = (Int) throws -> Void\nlet run: Mutex<Job.Run>", 1),
        ("typealias Pair = (Int, Int)\nfunc f(_: Mutex<Pair>) -> Int", 0),
        ("Mutex<[@Sendable () -> Void]>([])", 0), ("func f(_: Mutex<Set<Int>>) -> Int", 0),
    ])
    func guardedFunctionsAreSeen(_ text: String, _ count: Int) {
        let source = file("a.swift", text)
        let aliases = Set(GuardedFunctions.aliases(in: source))
        #expect(GuardedFunctions.findings(in: source, aliases: aliases).count == count)
    }

    @Test(arguments: [
        ("Core/Ordering", "import LedgerCore", false), ("Core/Ordering", "import Contracts", false),
        ("Core/Contracts", "import Vault", false),
        ("Core/Contracts", "package import LedgerCore", true),
        ("API/Gateway", "import SearchIndex", false), ("API/Gateway", "import Releases", false),
        ("Services/Proofs", "import HTTPKit", false),
        ("Services/Proofs", "import ChannelsContract", false),
        ("API/RecordsCLI", "import StandardContracts", false),
        ("Features/Privacy/Portal", "import StandardContracts", false),
        ("Features/Privacy/Portal", "import ReleasesContract", true),
        ("Features/Privacy/Releases", "import HTTPKit", true),
        ("Features/Privacy/Releases/Contract", "import HTTPKit", false),
        ("Features/Privacy/Releases/Contract", "import Foundation", false),
        ("Services/RecordStore", "import Hummingbird", false),
        ("Services/RecordStore", "internal import NIOCore", false),
        ("Services/RecordStore", "import AsyncHTTPClient", false),
        ("Services/RecordStore", "import SearchIndex", true),
        ("Core/FHIR", "import LedgerCore", false), ("Core/FHIR", "import Foundation", false),
        ("Core/LedgerCore", "@preconcurrency import Foundation", false),
        ("Core/LedgerCore", "package import FoundationEssentials", true),
        ("Core/ChainStore", "import struct Crypto.SHA256", true),
        ("Core/ChainStore", "import struct LedgerCore.Digest", true),
        ("Core/Vault", "import struct Contracts.Digest", false),
        ("Core/Elsewhere", "import LedgerCore", false),
    ])
    func importsAreJudged(_ target: String, _ line: String, _ isAllowed: Bool) {
        let found = Imports.findings(in: file("Sources/\(target)/A.swift", line + "\n"))
        #expect(found.isEmpty == isAllowed)
    }

    @Test func undocumentedDeclarationsAreSeen() {
        let text = """
            package struct A {
                /// Said.
                @discardableResult
                package static func b() -> Int { 1 }
                package mutating func c() {}
                package static func < (left: A, right: A) -> Bool { true }
                func d() {}
            }
            """
        let found = DocComments.undocumented(in: file("Sources/Services/RecordStore/A.swift", text))
        #expect(found.map(\.line) == [1, 5])
        let asked = file(
            "Sources/Services/RecordStore/B.swift", "package protocol P {\n    func c()\n}\n")
        #expect(DocComments.requirements(in: asked) == ["c"])
    }

    @Test func deadPathsAndLinksAreSeen() {
        let text = "see `Sources/Gone.swift` and\n[here](../README.md#top), [web](https://hl7.org)"
        let found = Documents.missing(in: "docs/A.md", text: text) { _ in false }
        #expect(
            found.map(\.what) == ["README.md does not exist", "Sources/Gone.swift does not exist"])
        #expect(found.map(\.line) == [2, 1])
        #expect(Documents.missing(in: "docs/A.md", text: text) { _ in true }.isEmpty)
        #expect(Documents.unlinked(["docs/B.md", "a"], linked: []).count == 1)
        let comment = file("proto/a.proto", "// see docs/NOWHERE.md, section 2")
        #expect(Documents.mentioned(in: comment).count == 1)
    }

    @Test func dependenciesAreRead() {
        let manifest = "    tested(\"x/jwt-kit\", \"5.7.1\"),"
        #expect(Documents.dependencies(in: manifest) == ["jwt-kit"])
        #expect(FuzzPackage.packages(in: manifest).count == 1)
        #expect(Documents.explained(in: "| dependency |\n| --- |\n| jwt-kit | x |") == ["jwt-kit"])
    }

    @Test func missingFuzzPackageDependenciesAreSeen() {
        let package = FuzzPackage(
            """
            let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
            shared("LedgerCore", [crypto]),
            shared(
                "ClientKit", ["LedgerCore", crypto],
                path: "Core/ClientKit/Proof"),
            .target(
                name: "FuzzEntries",
                dependencies: ["LedgerCore"], path: "Entries"),
            """)
        #expect(package.targets.map(\.modules.count) == [1, 2, 1])
        #expect(
            package.targets.map(\.folder) == [
                "Sources/Core/LedgerCore", "Sources/Core/ClientKit/Proof",
                "Tests/Fuzzing/Entries",
            ])
        let found = package.findings(in: [
            file(
                "Sources/Core/LedgerCore/A.swift", "import Crypto\nimport Foundation\nstruct B {}"),
            file(
                "Sources/Core/ClientKit/Proof/C.swift",
                "import Crypto\nimport X509\nlet a = Far()"),
            file("Sources/Core/ClientKit/Far.swift", "import NIOCore\npackage struct Far {}"),
            file("Tests/Fuzzing/Entries/D.swift", "import Crypto\nlet far = 1"),
        ])
        #expect(found.map(\.line) == [2, 3, 1])
    }

    @Test func longTestsOfOtherNamesAreSeen() {
        let use = "    @Test func b() { for _ in Soak.cases(usual: 1, long: 2) {} }\n}\n"
        let good = "struct Other {\n}\n@Suite(.serialized)\nstruct ATests {\n" + use
        #expect(LongTests.findings(in: file("Tests/X/ATests.swift", good)).isEmpty)
        #expect(LongTests.findings(in: file("Tests/X/BTests.swift", good)).map(\.line) == [5])
        let helper = "extension A {\n" + use
        #expect(LongTests.findings(in: file("Tests/X/A.swift", helper)).count == 1)
    }

    @Test func foldersOfOneMachineAndForeignHostsAreSeen() {
        let bad = file("Makefile", "cp /root/x .\ncurl https://mirror.example.org/x\n")
        #expect(Portability.machinePaths(in: bad).map(\.line) == [1])
        #expect(Portability.foreignHosts(in: bad).map(\.line) == [2])
        let good = file("Makefile", "cd $HOME/work/x; a/root/b; http://localhost:8080")
        #expect(Portability.machinePaths(in: good).isEmpty)
        #expect(Portability.foreignHosts(in: good).isEmpty)
    }

    @Test func changedSchemasAreSeen() {
        // What `printf 123456789 | cksum` prints.
        let record = "930766865 9 a.proto\n"
        let digits = Array("123456789".utf8)
        #expect(Checksum.stale(record) { _ in digits }.isEmpty)
        #expect(Checksum.stale(record) { _ in digits + [0x30] } == ["a.proto has changed"])
        #expect(Checksum.stale(record) { _ in nil } == ["a.proto is gone"])
    }
}
