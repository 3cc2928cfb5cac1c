package import CairnKit
import FoundationEssentials
import ProgramsContract

extension ProgramsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .members: [ProgramCommands.self]
    ]
}

struct ProgramCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        "program", "Write, deploy and call WebAssembly contracts.",
        discussion: """
            A program's inputs, state and events stay on the ledger and cannot be erased. They \
            must hold no patient data. See docs/guides/programs.md.
            """,
        examples: "new counter --language swift", "deploy counter/counter.wasm",
        "call counter add 5",
        subcommands: [
            New.self, Test.self, Deploy.self, Call.self, Query.self, List.command, State.self,
            Events.command, Pause.self, Resume.self,
        ])

    static let contract = Contracts.Name.programs.rawValue

    static func check(name: String, hint: String = "choose another name") throws {
        guard !Name.isValid(name) else { return }
        throw CommandFailure.usage(
            "the name \"\(name)\" must be up to 64 lower-case letters, digits and hyphens",
            hint: hint)
    }

    /// The bytes of a `.wasm` file.
    static func code(at path: String) throws -> [UInt8] {
        let code = try FileWriting.read(path, bytesMax: .max)
        guard code.starts(with: "\0asm".utf8) else {
            throw CommandFailure.usage(
                "\(path) is not a WebAssembly module", hint: "name the file that build.sh wrote")
        }
        guard code.count <= ProgramLimit.codeBytes else {
            throw CommandFailure.usage(
                "\(path) has \(code.count) bytes; the limit is \(ProgramLimit.codeBytes)",
                hint: "optimise it for size, and strip its symbols")
        }
        return code
    }
}
