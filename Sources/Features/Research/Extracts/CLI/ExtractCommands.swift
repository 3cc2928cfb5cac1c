package import CairnKit
import FoundationEssentials
import NIOCore
import Studies
import Views

extension ExtractsFeature: StudyCommandProvider {
    package static let studyCommands: [any ParsableCommand.Type] = [
        ExtractCommand.self, AllowExtractsCommand.command, VerifyExtractCommand.self,
    ]
}

struct ExtractCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "study extract", "Write de-identified tables of a study's patients, as its researcher.",
        discussion: """
            Each member that allows extracts de-identifies its consenting patients' records. The \
            folder gets a table for each view, and a signed manifest. See docs/guides/extracts.md.
            """, examples: "--out diabetes", "9c2e --out labs --view results.json --format ndjson")

    @Argument(help: "The study, if you have more than one.") var study: String?
    @Option(help: ArgumentHelp("A new or empty folder.", valueName: "folder")) var out: String
    @Option(
        name: .customLong("view"), parsing: .upToNextOption,
        help: ArgumentHelp("ViewDefinitions; by default, the usual tables.", valueName: "file"))
    var views: [String] = []
    @Option(help: "csv or ndjson.") var format = "csv"
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let folder = ExtractFolder(path: out)
        let body = JSONObject([
            "study": study, "format": format, "views": try views.map(Self.view),
        ])
        // Before any patient's data is used.
        try folder.prepare()
        let archive = Mutex<[UInt8]>([])
        try await server.withClient { client, _ in
            try await client.download(.json(.post, ExtractsFeature.extractsPath, body.bytes)) {
                piece in
                archive.withLock { $0 += piece.readableBytesView }
            }
        }
        try folder.write(ZipArchive.files(in: archive.withLock { $0 }))
        let manifest = try folder.verify()
        guard !output.json else { return Output.json(try manifest.bytes.dropLast()) }
        for line in manifest.lines { Output.line(line) }
    }

    /// A view without a name gets its file's.
    private static func view(_ path: String) throws -> JSONObject {
        let bytes = try FileWriting.read(path, bytesMax: ExtractRequest.bytesMax)
        let json: JSONView
        do {
            json = try JSONDocument(input: bytes).root
            _ = try ViewDefinition(json)
        } catch {
            throw CommandFailure(
                .checkFailed, "invalid-view", "\(path): \(error)",
                hint: "give --view one ViewDefinition in JSON for each table")
        }
        var view = JSONObject(copying: json)
        let stem = URL(filePath: path).deletingPathExtension().lastPathComponent
        if json["name"] == nil, ExtractRequest.isName(stem) { view.add("name", stem) }
        return view
    }
}

struct AllowExtractsCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "study allow-extracts", "Allow a study extracts, as an administrator or privacy officer.",
        discussion: """
            An extract has de-identified rows of this member's consenting patients. Unlike counts, \
            they have no noise, and the privacy budget does not limit them.
            """, examples: "9c2e", "9c2e --stop")

    @Argument(help: "The study.") var study: String
    @Flag(help: "Allow no further extracts.") var stop = false

    func call() throws -> PrintedCall {
        let permit = ExtractPermit(study: study, allowed: !stop)
        return try ExtractsFeature.permit.call(body: permit).printing {
            ["study \($0.study): this member \(stop ? "allows no" : "allows") extracts"]
        }
    }
}

struct VerifyExtractCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "study verify-extract", "Check an extract's files against its signed manifest.",
        discussion: "Asks your node whose the signing key is. With --key, it works offline.",
        examples: "diabetes", "diabetes --key KEY_ID")

    @Argument(help: "The extract's folder.", completion: .directory) var folder: String
    @Option(help: "The id of the signing key that you trust.") var key: String?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let manifest = try ExtractFolder(path: folder).verify()
        let signer = manifest.signer
        if let key {
            guard key.lowercased() == signer.keyId else {
                throw ExtractFolder.invalid("the manifest is signed by another key than --key")
            }
        } else if try await owner(of: signer.keyId) != signer.member {
            throw ExtractFolder.invalid("the signing key is not one of \(signer.member)")
        }
        guard !output.json else { return Output.json(try manifest.bytes.dropLast()) }
        for line in manifest.lines + ["the extract is intact"] { Output.line(line) }
    }

    private func owner(of key: String) async throws -> String? {
        try await server.withClient { client, _ in
            do {
                return try await client.answer(to: ExtractsFeature.signer.call(key)).member
            } catch ClientError.notFound { return nil }
        }
    }
}

extension Manifest {
    fileprivate var lines: [String] {
        [
            ["extract of \(study.title), made \(FHIRTime.words(created)) UTC"],
            files.map { "  \($0.name): \(Counted.text($0.rows, "row"))" },
            members.map { "\($0.name): \(Counted.text($0.patients, "patient"))" },
            missing.map { "missing: \($0.name): \($0.reason)" },
            ["signed by \(signer.member) with key \(signer.keyId)"],
        ].flatMap { $0 }
    }
}
