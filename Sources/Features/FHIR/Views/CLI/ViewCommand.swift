package import CairnKit
import FoundationEssentials

extension ViewsFeature: CommandProvider {
    /// `cairn view`.
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [ViewCommand.self]
    ]
}

extension TableFormat: ExpressibleByArgument {}

struct ViewCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "view", "Turn FHIR resources into tables with SQL on FHIR.",
        examples: "run patients.json Patient.ndjson --format csv",
        subcommands: [ViewRunCommand.self])
}

/// `cairn view run VIEW FILE…`
struct ViewRunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a ViewDefinition on files and print the table.",
        discussion: """
            Works offline, on FHIR R4 JSON: NDJSON, Bundles, single resources and arrays of them. \
            Resources of other types than the view's are skipped. In CSV, text that a spreadsheet \
            would evaluate gets a leading apostrophe. An invalid view, or one that fails on a \
            resource, exits with 1; the output is then incomplete.


            """,
        examples: """
              cairn view run patients.json Patient.ndjson > patients.csv
              cairn view run results.json bundles/ --format ndjson
              gunzip -c export.ndjson.gz | cairn view run results.json -
            """)

    @Argument(help: "The ViewDefinition, a JSON file.", completion: .file()) var view: String

    @Argument(
        help: "Files, folders of .json, .ndjson and .jsonl files, or - for standard input.",
        completion: .file())
    var files: [String]

    @Option(help: "The table's format; csv unless --json is given.") var format: TableFormat?
    @Flag(help: "Leave out the header row of CSV.") var noHeader = false
    @OptionGroup var output: OutputOptions

    func run() throws {
        let view = try definition()
        let format = format ?? (output.json ? .json : .csv)
        var writer = TableWriter(columns: view.columns, format: format, hasHeader: !noHeader)
        let nowMs = Int64(WallClock.nowMs())
        for path in try files.flatMap(Self.paths) {
            let file = try ResourceFile(path: path)
            try file.run(view, options: FHIRPathOptions(nowMs: nowMs), into: &writer) { bytes in
                Self.emit(bytes)
                if Output.isUnread { throw QuietExit(status: .done) }
            }
        }
        Self.emit(writer.finish())
    }

    private func definition() throws -> ViewDefinition {
        let bytes = try FileWriting.read(view, bytesMax: ViewLimits.documentBytesMax)
        do {
            return try ViewDefinition(JSONDocument(input: bytes).root)
        } catch let error as ViewError {
            throw CommandFailure(
                .checkFailed, "invalid-view", "\(view): \(error)",
                hint: "correct the ViewDefinition; it is the first argument")
        } catch {
            throw CommandFailure.usage(
                "\(view): \(error)", hint: "name one ViewDefinition in JSON as the first argument")
        }
    }

    /// The files in and below a folder, by name; any other path as it is.
    private static func paths(_ path: String) throws -> [String] {
        let files = FileManager.default
        guard path != "-", (try? files.contentsOfDirectory(atPath: path)) != nil else {
            return [path]
        }
        let names = ((try? files.subpathsOfDirectory(atPath: path)) ?? []).filter { name in
            [".json", ".ndjson", ".jsonl"].contains(where: name.lowercased().hasSuffix)
                && !name.split(separator: "/").contains { $0.hasPrefix(".") }
        }
        guard !names.isEmpty else {
            throw CommandFailure.usage(
                "\(path) has no readable .json, .ndjson or .jsonl files", hint: "check the path")
        }
        return names.sorted().map { path + (path.hasSuffix("/") ? "" : "/") + $0 }
    }

    /// Files and pipes get the bytes as they are; a terminal gets no control characters.
    private static func emit(_ bytes: [UInt8]) {
        guard Output.isTerminal else { return Output.raw(bytes) }
        let lines = bytes.split(separator: 0x0a, omittingEmptySubsequences: false)
            .map { TerminalText.escaped(String(decoding: $0, as: UTF8.self)) }
        Output.raw(Array(lines.joined(separator: "\n").utf8))
    }
}
