package import CairnKit

extension TerminologyFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .operators: [TerminologyCommand.self]
    ]
}

extension TermKind: ExpressibleByArgument {}

struct TerminologyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "terminology", "Import and search code systems.",
        examples: "import icd10cm-tabular-2026.xml", "search diabetes",
        subcommands: [Import.self, List.command, Search.command])

    struct Import: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "terminology import", "Import ICD-10-CM, RxNorm, LOINC or SNOMED CT.",
            discussion: """
                Needs an administrator's wallet. A release replaces the node's earlier one, which \
                stays if the import fails. See docs/guides/terminologies.md.
                """, examples: "icd10cm-tabular-2026.xml", "RxNorm_full_01052026.zip")

        @Argument(help: "The release as downloaded: a file, a folder or a zip file.")
        var file: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let releases = try CommandFailure.telling { try TermRelease.all(at: file) }
            try await server.withClient { client, _ in
                for release in releases {
                    try await client.show(release.upload(), output) { ["imported " + $0.line] }
                    if let warning = release.warning { Output.error("warning: \(warning)\n") }
                }
            }
        }
    }

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "terminology list", "List the imported terminologies.", examples: "--json")

        func call() throws -> PrintedCall {
            try TermRoutes.list.call().printing(nothing: "no terminology is imported") {
                $0.terminologies.map(\.line)
            }
        }
    }

    struct Search: RouteCommand {
        static let configuration = CommandConfiguration(
            "terminology search", "Find codes by name, as the console's fields do.",
            examples: "type 2 diabetes", "amoxil --kind medicine")

        @Argument(help: "Words of the name, or the start of a code.") var words: [String]
        @Option(help: "What to look for.") var kind = TermKind.diagnosis

        func call() throws -> PrintedCall {
            let search = TermSearch(text: words.joined(separator: " "), kind: kind)
            return try TermRoutes.search.call(body: search).printing(
                nothing: "no \(kind.rawValue) found; --kind selects other kinds"
            ) { found in
                (found.corrected ? ["no exact match; similar spellings:"] : [])
                    + TextTable.lines(
                        found.terms.map {
                            [$0.terminology ?? "", $0.code ?? "uncoded", $0.display]
                        })
            }
        }
    }
}

extension TermRelease {
    func upload() throws -> APICall<ImportedTerminology> {
        var call = try TermRoutes.replace.call(system.slug, query: ["version": version])
        call.request.headers.append(("Content-Type", TermRoutes.uploadType))
        call.request.body = .bytes(try Gzip.compress(lines), digest: nil)
        return call
    }
}

extension ImportedTerminology {
    fileprivate var line: String { "\(title): \(codes) codes, \(inactive) inactive" }
}
