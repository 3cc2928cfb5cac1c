import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import Identity
import LedgerCore
import Synchronization

struct PutCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "put", "Store one file of any size as a Binary.",
        discussion: """
            The file is uploaded in parts and resumes automatically after a connection or server \
            failure. If this command is interrupted, rerun it on the same file with --resume and \
            the upload id printed at the start.
            """, examples: "study.dcm", "study.dcm --resume 4f0c66a1d2f84b7fb1c1c3a3a0f3a5d2",
        "--id scan-1 --type image/tiff scan.tif")

    @Argument(help: "The file.") var file: String
    @Option(help: "The Binary's FHIR id; an existing Binary gets a new version.") var id: String?
    @Option(help: "The media type (default: detected from the content and file name).")
    var type: String?
    @Option(help: "The id of an unfinished upload of this file to resume.") var resume: String?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        if let id, !ReferenceTarget.isID(id) {
            throw ValidationError("--id must be a FHIR id, without `Binary/`")
        }
        guard resume == nil || id == nil && type == nil else {
            throw ValidationError("--resume cannot be combined with --id or --type")
        }
    }

    func run() async throws {
        let name = file.split(separator: "/").last.map(String.init) ?? file
        let head = try OpenFile(file).read(max: MediaType.headBytes)
        let sent = FileSender.File(
            path: file, mediaType: type ?? MediaType.of(name: name, head: head), id: id)
        let display = PutDisplay(file: file, isSilent: output.json)
        let answer = try await server.withClient { client, wallet in
            let network = try await client.discover()
            guard network.network == wallet.network else {
                throw CommandFailure.usage(
                    "the wallet and the server belong to different networks",
                    hint: "choose another --wallet or --server")
            }
            let sender = FileSender(
                client: client,
                stamps: StampBuilder(
                    wallet: wallet, channel: network.channel,
                    nowMs: await client.stampClock(network.channel)))
            defer { display.clear() }
            return try await sender.send(sent, resuming: resume) { display.show($0) }
        }
        let parts = Array((answer.header("location") ?? "").split(separator: "/").suffix(5))
        guard parts.count == 5 else {
            throw ClientError.unexpected(what: "the Location header of the stored file is missing")
        }
        guard output.json else {
            return Output.line("\(parts[1])/\(parts[2]), version \(parts[4])")
        }
        Output.report([
            "resource": "\(parts[1])/\(parts[2])", "version": String(parts[4]),
            "transaction": answer.header("cairn-transaction") ?? "",
        ])
    }
}

/// Shows upload progress: the resume command first, then a percentage on a terminal.
private final class PutDisplay: Sendable {
    private let file: String
    private let isSilent: Bool
    private let isBegun = Atomic(false)

    init(file: String, isSilent: Bool) {
        self.file = file
        self.isSilent = isSilent
    }

    func show(_ progress: FileSender.Progress) {
        guard !isSilent else { return }
        if !isBegun.exchange(true, ordering: .relaxed) {
            let command = TerminalText.escaped(
                "cairn put \(TerminalText.argument(file)) --resume \(progress.upload)")
            Output.error("to resume if interrupted: \(command)\n")
        }
        guard Output.isErrorTerminal, progress.totalBytes > 0 else { return }
        let share = progress.sentBytes * 100 / progress.totalBytes
        Output.error("\r\u{1b}[2K\(share) % of \(progress.totalBytes >> 20) MiB")
    }

    func clear() {
        if isBegun.load(ordering: .relaxed), Output.isErrorTerminal { Output.error("\r\u{1b}[2K") }
    }
}
