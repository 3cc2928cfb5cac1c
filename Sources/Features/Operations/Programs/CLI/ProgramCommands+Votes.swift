import CairnKit
import FoundationEssentials
import ProgramsContract

/// The commands that need a majority of the channel's members.
extension ProgramCommands {
    struct Deploy: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "program deploy", "Upload a program or its next version, and propose it for the vote.",
            discussion: """
                The other members' administrators see its name and SHA-256 in `cairn network \
                proposals`, and vote with `cairn network approve`. An upgrade keeps the state.
                """,
            examples: "counter.wasm", "v2.wasm --name rebate --channel trade")

        @Argument(help: "The WebAssembly module.") var file: String
        @Option(help: "The program's name; the file's by default.") var name: String?
        @OptionGroup var acting: Acting

        func run() async throws {
            let code = try code(at: file)
            let channel = acting.channel.channel
            let name = name ?? URL(filePath: file).deletingPathExtension().lastPathComponent
            try check(name: name, hint: "choose another with --name")
            let digest = Digest.sha256(code)
            try await acting.server.withClient { client, wallet in
                let list = try ProgramRoutes.list.call(query: ["channel": channel])
                let current = try await client.answer(to: list).programs.first { $0.name == name }
                let isCurrent = current?.sha256 == "\(digest)"
                let version = (current?.version ?? 0) + (isCurrent ? 0 : 1)
                let about = [("name", name), ("version", "\(version)"), ("sha256", "\(digest)")]
                guard !isCurrent else {
                    return acting.output.tell("\(name) has this code already", about)
                }
                try await client.submit(
                    ProgramCommand.upload(code: code).bytes, to: contract, wallet, channel: channel)
                try await acting.propose(
                    .deploy(name: name, version: version, code: digest), client, wallet, about)
            }
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "program pause", "Propose that a program take no calls.", examples: "counter")

        @Argument(help: "The program.") var name: String
        @OptionGroup var acting: Acting

        func run() async throws {
            try check(name: name)
            try await acting.server.withClient {
                try await acting.propose(.pause(name: name), $0, $1)
            }
        }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "program resume", "Propose that a paused program take calls again.", examples: "counter"
        )

        @Argument(help: "The program.") var name: String
        @OptionGroup var acting: Acting

        func run() async throws {
            try check(name: name)
            try await acting.server.withClient {
                try await acting.propose(.resume(name: name), $0, $1)
            }
        }
    }
}

extension Acting {
    fileprivate func propose(
        _ command: ProgramCommand, _ client: CairnHTTPClient, _ wallet: Wallet,
        _ about: [(String, String)] = []
    ) async throws {
        if !output.json { Output.error("signing on \(channel.channel): \(command.summary)\n") }
        let status = try await client.contracts(channel: channel.channel)
        try await act(
            command.bytes, of: (ProgramCommands.contract, 1), status, client, wallet, about: about)
    }
}
