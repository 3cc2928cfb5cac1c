package import CairnKit
import Studies

extension GenomesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .researchers: [GenomeCommand.self]
    ]
}

struct GenomeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "genome", "Store VCF files, list variants and count carriers.",
        examples: "add --patient example exome.vcf.gz",
        subcommands: [Add.command, Variants.self, Count.self])

    struct Add: RouteCommand {
        static let configuration = CommandConfiguration(
            "genome add", "Store one sample of a VCF file as a patient's genome.",
            examples: "--patient example exome.vcf.gz",
            "--patient example --sample NA12878 trio.vcf")

        @Argument(help: "A VCF file: plain, gzip or bgzip.") var file: String
        @Option(help: "The patient's id.") var patient: String
        @Option(help: "The patient's sample, if the file has several. No other is stored.")
        var sample: String?
        @Option(help: "GRCh37 or GRCh38, if the file's header does not say.") var assembly: String?

        func call() throws -> PrintedCall {
            var bytes: [UInt8]
            do { bytes = try FileSystem.read(file, limitBytes: GenomeLimits.textBytesMax) } catch {
                throw CommandFailure.usage(
                    "cannot read \(file)",
                    hint: "give a VCF file of at most \(GenomeLimits.textBytesMax >> 20) MiB")
            }
            if bytes.count > GenomeLimits.fileBytesMax, !VCFFile.isCompressed(bytes) {
                bytes = try Gzip.compress(bytes)
            }
            guard bytes.count <= GenomeLimits.fileBytesMax else {
                throw CommandFailure.usage(
                    "\(file) has more than \(GenomeLimits.fileBytesMax >> 20) MiB when compressed",
                    hint: "keep one sample and the regions of interest with `bcftools view`")
            }
            var call = try GenomesFeature.add.call(
                String(patient.trimmingPrefix("Patient/")),
                query: ["sample": sample, "assembly": assembly])
            call.request = ClientRequest(
                .post, call.request.target, headers: [("Content-Type", "application/octet-stream")],
                body: .bytes(bytes, digest: nil))
            return call.printing { added in
                let stored = "\(added.created ? "stored" : "already stored") as DocumentReference/"
                return [stored + "\(added.genome.id): \(added.genome.words)"]
                    + (added.noCalls > 0
                        ? [Counted.text(added.noCalls, "no-call") + " left out"] : [])
                    + added.warnings.map { "warning: " + $0 }
            }
        }
    }

    struct Variants: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "genome variants", "List a patient's variants, or those of a region.",
            examples: "--patient example", "--patient example chr17:43044295-43125483 --json")

        @Argument(help: "A chromosome, a position or a range; 1-based, with both ends.")
        var region: String?
        @Option(help: "The patient's id.") var patient: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let found = try await server.withClient { client, _ in
                func page(_ offset: Int) async throws -> VariantPage {
                    let query: KeyValuePairs = [
                        "region": region, "offset": "\(offset)",
                        "count": "\(VariantPage.countMax)",
                    ]
                    let id = String(patient.trimmingPrefix("Patient/"))
                    return try await client.answer(
                        to: GenomesFeature.variants.call(id, query: query))
                }
                var found = try await page(0)
                while let offset = found.next {
                    let more = try await page(offset)
                    found.variants += more.variants
                    found.next = more.next
                }
                return found
            }
            guard !output.json else { return Output.json(try canonicalJSON(found)) }
            guard !found.variants.isEmpty else {
                return Output.line(
                    found.genomes.isEmpty ? "no genome that you may read" : "no variants")
            }
            let rows = [VariantPage.Row.headings] + found.variants.map(\.cells)
            for line in TextTable.lines(rows) where !Output.isUnread { Output.line(line) }
        }
    }

    struct Count: AsyncParsableCommand {
        private struct Answer: Codable, Sendable { let info: CarrierCount }

        static let configuration = CommandConfiguration(
            "genome count", "Count a study's consenting patients who carry a variant.",
            discussion: """
                Each member counts its own patients and adds noise. A new query spends some of \
                the study's privacy budget; repeating one on unchanged data is free. Positions \
                are 1-based, as in a VCF file. See docs/guides/genomes.md.
                """, examples: "19:44908684:T:C --assembly GRCh38",
            "17:43044295-43125483 --assembly GRCh38 --json")

        @Argument(help: "CHROM:POS:REF:ALT, or a region in which any variant counts.")
        var variant: String
        @Option(help: "Count only genomes of GRCh37 or GRCh38. Default: all genomes.")
        var assembly: String?
        @Option(help: "Count only variants of this type, such as SNP, DEL or DUP.")
        var type: String?
        @Option(help: "The study, if you have more than one.") var study: String?
        @Option(help: "The privacy loss, 0.001 to 1. Default: a tenth of the budget, up to 0.5.")
        var epsilon: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let place: [String: String]
            do { place = try CarrierSearch.parameters(of: variant) } catch let error as NodeError {
                throw CommandFailure.usage(error.message, hint: error.hint ?? "")
            }
            let call = try Route<NoBody, Answer>(.get, GenomesFeature.variantsPath).call(query: [
                "assemblyId": assembly, "variantType": type, "study": study, "epsilon": epsilon,
                "referenceName": place["referenceName"], "start": place["start"],
                "end": place["end"],
                "referenceBases": place["referenceBases"],
                "alternateBases": place["alternateBases"],
            ])
            let count = try await server.withClient { client, _ in
                try await client.answer(to: call).info
            }
            guard !output.json else { return Output.json(try canonicalJSON(count)) }
            for line in [count.headline] + count.details { Output.line(line) }
        }
    }
}
