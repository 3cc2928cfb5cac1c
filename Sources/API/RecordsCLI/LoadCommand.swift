import CivilTime
import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import FHIRXML
import Identity
import LedgerCore

/// `cairn load PATH…`
struct LoadCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "load",
        abstract:
            "Load FHIR, HL7 v2, DICOM, EDF, spreadsheets and documents from files and folders.",
        discussion: """
            Reads FHIR JSON and XML: bundles, single resources, arrays, NDJSON, gzipped JSON and a \
            bulk export's manifest, in any order. Transaction and batch bundles are sent as they \
            are, once: a later run counts them as already there, even if their records have \
            changed. Other resources are stored under their id, or under a new one if they have \
            none. Versions from another server are stored oldest first, and never over a later \
            change. A .json file that is not FHIR fails. HL7 v2 messages, C-CDA documents, DICOM \
            files, EDF recordings and CSV or .xlsx tables are recognised by content and filed with \
            their patients; what cannot be matched or mapped waits in `cairn intake`. Any other \
            file is stored as a document, a Binary with a DocumentReference, unless it contains \
            secret keys. Running a load again stores nothing twice. A FHIR package (.tgz) is \
            installed for validation, which needs an administrator's wallet.

            """,
        examples: """
              cairn load patients/
              cairn load --patient 7f3a scan.dcm report.pdf
              cairn load --dry-run --date-format dmy register.csv
              cairn load --option timezone=+01:00 results.hl7
              cairn load --json export.ndjson
              cairn load --source-base https://old.example.org/fhir export/
              cairn load --as-document --patient 7f3a readings.json
            """)

    @Argument(help: "Files and folders.") var paths: [String]
    @Option(help: "FHIR id of the patient that documents and imported files belong to.")
    var patient: String?
    @Flag(help: "Store every file as a document, without reading or importing it.")
    var asDocument = false
    @Option(help: "Number of concurrent requests, 1 to 64.") var concurrency = 4
    @OptionGroup var migration: MigrationOptions
    @OptionGroup var importing: ImportOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard !paths.isEmpty else { throw ValidationError("name a file or folder") }
        guard (1...64).contains(concurrency) else {
            throw ValidationError("--concurrency must be a number from 1 to 64")
        }
        if let patient, !ReferenceTarget.isID(patient) {
            throw ValidationError("--patient must be a FHIR id, without `Patient/`")
        }
        if asDocument, importing.dryRun {
            throw ValidationError("--dry-run checks imports, so it does not go with --as-document")
        }
    }

    func run() async throws {
        let plan = LoadPlan(
            paths: paths, asDocuments: asDocument, xml: FHIRXML.self, gzip: GzipFile.self)
        guard plan.fileCount > 0 || plan.unreadable.isEmpty else {
            let first = plan.unreadable.first.map { CommandFailure($0.error) }
            throw first ?? .usage("there is nothing to load", hint: "name files or folders")
        }
        let documents = asDocument || importing.dryRun ? [] : plan.phases[.documents] ?? []
        let archives = documents.map(\.path).filter(FileImports.isPackage)
        let display = ProgressDisplay(isSilent: output.json)
        let report = try await server.withClient { client, wallet in
            let network = try await client.discover()
            guard network.network == wallet.network else {
                throw CommandFailure.usage(
                    "the wallet belongs to a different network than the server",
                    hint: "choose another --wallet or --server")
            }
            let start = ContinuousClock.now
            let imports = FileImports(
                client: client, options: importing, patient: patient, isSilent: output.json)
            let files = asDocument ? [] : try await imports.recognise(plan)
            let imported = Set(files.map(\.path) + archives)
            var rest = plan
            // In a dry run the loader only reports the files that cannot be read.
            rest.remove { importing.dryRun || imported.contains($0) }
            var summary = FileImports.Summary()
            let packages = try await imports.install(archives, &summary)
            let contracts: ContractsStatus?
            do {
                contracts = try await client.contracts(channel: network.channel)
            } catch ClientError.refused {
                // A refusal is reported for each file.
                contracts = nil
            }
            var loader = Loader(
                client: client,
                stamps: StampBuilder(
                    wallet: wallet, channel: network.channel,
                    byElements: contracts?.runs("records", RecordsCommand.elementsVersion) ?? false,
                    nowMs: await client.stampClock(network.channel)))
            loader.options.concurrency = concurrency
            loader.options.patient = patient
            migration.apply(to: &loader.options)
            let loaded = try await loader.run(rest) { display.show($0) }
            var report = LoadReport(
                isDryRun: importing.dryRun, loaded: loaded, imported: summary, packages: packages)
            display.clear()
            // Imports go last, because they may refer to patients of the same load.
            if report.loaded.stopped == nil {
                report.imported = try await imports.send(files, after: summary)
            }
            report.skipped = plan.fileCount - files.count - rest.fileCount - archives.count
            report.seconds = (ContinuousClock.now - start).totalSeconds
            return report
        }
        try report.end(asJSON: output.json)
    }
}
