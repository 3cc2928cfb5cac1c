import ArgumentParser
import CLIKit
import CairnClient
import FoundationEssentials
import HTTPTypes
import LedgerCore

/// `cairn erasure show`
struct ErasureShowCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show who has signed for an erasure, and what remains with whom.",
        discussion: CommandStatus.discussion(examples: "  cairn erasure show 9ac1…"))

    @OptionGroup package var which: ErasureChoice
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let (id, output) = (try which.digest(), output)
        try await server.withClient { client, _ in
            try await ErasureOutcome(fetching: id, client).show(output)
        }
    }
}

extension ErasureOutcome {
    init(fetching id: Digest, _ client: CairnHTTPClient) async throws {
        let answer = try await client.send(ClientRequest(.get, "/api/v1/erasures/\(id)/outcome"))
        do { self = try JSONDecoder().decode(Self.self, from: Data(answer.body)) } catch {
            throw ClientError.unexpected(what: "the body is not the outcome of an erasure")
        }
    }

    /// Saves the certificates of follow-ups beside the erasure's own. One that cannot be had now
    /// is noted on standard error.
    mutating func saveFollowUps(beside out: String, _ client: CairnHTTPClient) async throws {
        var files: [String: String] = [:]
        for receipt in receipts where receipt.erasure != erasure {
            guard let id = Digest(hex: receipt.erasure) else { continue }
            let name = "\(out).\(receipt.erasure.prefix(8))"
            do {
                try FileWriting.write(try await client.erasureCertificate(id), to: name)
                files[receipt.erasure] = name
            } catch let error as ClientError {
                let note = "note: \(name) was not saved: \(error.message)"
                Output.error(TerminalText.escaped(note) + "\n")
            }
        }
        (file, followUpFiles) = (out, files)
    }

    var lines: [String] {
        let signed = receipts.map { one in
            let place =
                one.erasure == erasure
                ? "" : " (\(followUpFiles?[one.erasure] ?? "erasure \(one.erasure)"))"
            return "receipt  \(one.memberName): destroyed \(one.what)\(place)"
        }
        return signed + remains.map { "remains  \($0.memberName): \($0.what); \($0.reason)" }
            + [Self.caveat]
    }

    func show(_ output: OutputOptions) throws {
        guard output.json else { return lines.forEach(Output.line) }
        Output.json(try json)
    }
}
