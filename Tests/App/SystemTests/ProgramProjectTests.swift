import Foundation
import LedgerCore
import TestSupport
import Testing

/// A folder that `cairn program new` wrote.
struct ProgramProject {
    let folder: TempFolder
    var module: String { folder.path + "/counter/counter.wasm" }

    init(_ language: String) async throws {
        folder = try TempFolder("program")
        let made = try await run("new", "counter", "--language", language)
        try #require(made.exit == 0, "\(made)")
    }

    func run(_ arguments: String...) async throws -> CommandResult {
        try await CairnBinary.run(["program"] + arguments, folder: folder.path)
    }

    func write(_ text: String, to name: String) throws {
        try folder.write(Data(text.utf8), to: "counter/" + name)
    }

    func build(_ environment: [String: String] = [:]) async throws {
        let built = try await ChildProcess(
            folder.path + "/counter/build.sh", [], environment: environment
        ).result(timeoutSeconds: 180)
        try #require(built.exit == 0, "\(built)")
    }

    func expectPassing(steps: Int) async throws {
        let tested = try await run("test", "counter/counter.wasm")
        #expect(tested.exit == 0 && tested.stdout.contains("\n\(steps) passed"), "\(tested)")
    }
}

@Suite("Programs are written and tested without a node")
struct ProgramProjectTests {
    private func text(_ path: String) throws -> String {
        try String(contentsOf: CairnBinary.repository.appending(path: path), encoding: .utf8)
    }

    @Test(arguments: ["swift", "c"]) func aNewProjectPassesItsTests(_ language: String) async throws
    {
        let project = try await ProgramProject(language)
        try await project.build()
        try await project.expectPassing(steps: 6)
    }

    @Test(.soak) func aRustProjectPassesItsTests() async throws {
        let script = CairnBinary.repository.appending(path: "Scripts/install-packages.sh").path
        let installed = try await ChildProcess(script, ["--rust"]).result(timeoutSeconds: 900)
        try #require(installed.exit == 0, "\(installed)")
        let project = try await ProgramProject("rust")
        try await project.build(["RUSTC": "/usr/bin/rustc"])
        try await project.expectPassing(steps: 6)
    }

    @Test func theDemosRebateIsTheExampleAndPassesItsTests() async throws {
        let generated = "Sources/App/Demo/Embedded/Generated/"
        let recorded = try text(generated + "sources.sha256")
        let sources = try ["Cairn.swift", "Program.swift", "runtime.c", "build.sh"]
            .map { try text("Examples/Rebate/" + $0) }
        let isCurrent = recorded.hasPrefix("\(Digest.sha256(Array(sources.joined().utf8)))")
        #expect(isCurrent, "run Scripts/generate-rebate.sh")

        let project = try await ProgramProject("swift")
        #expect(project.folder.text("counter/Cairn.swift") == sources[0])
        #expect(project.folder.text("counter/runtime.c") == sources[2])
        try Data(contentsOf: CairnBinary.repository.appending(path: generated + "rebate.wasm"))
            .write(to: URL(filePath: project.module))
        try project.write(text("Examples/Rebate/tests.json"), to: "tests.json")
        try await project.expectPassing(steps: 48)
    }

    @Test func eachWrongExpectationFails() async throws {
        let project = try await ProgramProject("c")
        try await project.build()
        let steps = [
            (#""call":"add","input":{"hex":"31"},"output":"2""#, #"output is "1", expected "2""#),
            (#""call":"add","input":"x""#, "refused-not-a-number, expected success"),
            (#""call":"add","input":"1","refused":"too-large""#, "accepted, expected too-large"),
            (#""call":"add","input":"1","events":[]"#, #"events are ["added"], expected []"#),
            (#""query":"total","state":{"key":"3"}"#, #"key is "", expected "3""#),
            (#""query":"add","input":"1""#, "read-only, expected success; the method writes"),
            (#""call":"subtract""#, "unknown-method, expected success; the methods are add, total"),
        ]
        try project.write("[{" + steps.map(\.0).joined(separator: "},{") + "}]", to: "tests.json")
        let tested = try await project.run("test", project.module)
        #expect(tested.exit == 1 && tested.stdout.contains("0 passed, 7 failed"), "\(tested)")
        for (line, step) in zip(tested.stdout.split(separator: "\n"), steps) {
            #expect(line.contains(step.1))
        }
    }

    @Test func mistakesAreNamed() async throws {
        let project = try await ProgramProject("c")
        func expect(_ result: CommandResult, _ exit: Int32, _ words: String) {
            #expect(result.exit == exit && result.stderr.contains(words), "\(result)")
        }
        expect(try await project.run("new", "counter"), 2, "counter exists")
        expect(try await project.run("new", "My Counter"), 2, "lower-case letters")
        expect(try await project.run("test", "counter/program.c"), 2, "not a WebAssembly module")
        try project.write("\0asm", to: "counter.wasm")
        expect(try await project.run("test", project.module), 1, "cannot be deployed")
        for (tests, words) in [
            ("[]", "at least one step"), ("[{}]", "step 1 needs either call or query"),
            (#"[{"call":"add","ouput":"1"}]"#, #"unknown field "ouput""#),
            (#"[{"call":"add","output":1}]"#, "needs a string"),
            (#"[{"call":"add","member":256}]"#, "0 to 255"), ("[{", "line 1"),
        ] {
            try project.write(tests, to: "tests.json")
            expect(try await project.run("test", project.module), 2, words)
        }
    }
}
