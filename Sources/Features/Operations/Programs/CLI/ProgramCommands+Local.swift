import CairnKit
import FoundationEssentials
import ProgramsContract

/// The commands that need no node.
extension ProgramCommands {
    struct New: ParsableCommand {
        static let configuration = CommandConfiguration(
            "program new", "Write a small working project into a new folder.",
            examples: "counter --language swift", "counter --language rust")

        @Argument(help: "The new folder. Its name becomes the program's.") var name: String
        @Option(help: "The project's language.") var language = ProjectTemplate.swift
        @OptionGroup var output: OutputOptions

        func run() throws {
            let program = name.split(separator: "/").last.map(String.init) ?? ""
            try check(name: program)
            let files = FileManager.default
            do { try files.createDirectory(atPath: name, withIntermediateDirectories: false) } catch
            {
                throw CommandFailure.usage(
                    files.fileExists(atPath: name) ? "\(name) exists" : "cannot create \(name)",
                    hint: "name a new folder inside one that you can write to")
            }
            for (path, text) in language.files(program: program) {
                let mode: UInt32 = path == "build.sh" ? 0o777 : 0o666
                let file = try FileStreaming("\(name)/\(path)", mode: mode)
                try file.write(Array(text.utf8))
                try file.finish()
            }
            output.tell(
                "wrote \(name); next: cd \(TerminalText.argument(name)) && ./build.sh && "
                    + "cairn program test \(program).wasm", [("folder", name)])
        }
    }

    struct Test: ParsableCommand {
        static let configuration = CommandConfiguration(
            "program test", "Run a program's tests through the ledger's contract, in memory.",
            examples: "counter.wasm", "counter.wasm --tests overflow.json")

        @Argument(help: "The WebAssembly module.") var file: String
        @Option(help: "The steps to run; tests.json beside the module by default.")
        var tests: String?
        @OptionGroup var output: OutputOptions

        /// Some ten thousand steps.
        private static let testsBytesMax = 4 << 20

        func run() throws {
            let code = try code(at: file)
            let path =
                tests
                ?? URL(filePath: file).deletingLastPathComponent().appending(path: "tests.json")
                .path
            let steps = try TestStep.all(
                in: FileWriting.read(path, bytesMax: Self.testsBytesMax), path: path)
            let results: [TestLedger.Result]
            do {
                var ledger = try TestLedger(code: code)
                results = try steps.map { try ledger.run($0) }
            } catch let error as InvalidProgram {
                throw CommandFailure(
                    .checkFailed, "program-invalid", "\(file) cannot be deployed: \(error.message)",
                    hint: "see docs/reference/program-interface.md")
            } catch let error as ExecutionFailure {
                throw CommandFailure(
                    .usage, "unavailable", error.message, hint: error.hint)
            }
            let failed = results.count { !$0.failures.isEmpty }
            report(results, failed: failed, of: Digest.sha256(code))
            if failed > 0 { throw QuietExit(status: .checkFailed) }
        }

        private func report(_ results: [TestLedger.Result], failed: Int, of code: Digest) {
            guard !output.json else {
                let steps = results.map {
                    JSONObject.report([
                        "method": $0.method, "fuel": $0.fuel, "failures": $0.failures,
                    ])
                }
                return Output.report(["sha256": "\(code)", "failed": failed, "steps": steps])
            }
            let rows = zip(1..., results).map { number, result in
                [
                    "\(number)", result.method, "\(result.fuel) fuel",
                    result.failures.isEmpty
                        ? "ok" : "FAILED: " + result.failures.joined(separator: "; "),
                ]
            }
            for line in TextTable.lines(rows) { Output.line(line) }
            Output.line("\(results.count - failed) passed, \(failed) failed; SHA-256 \(code)")
        }
    }
}
