import FHIR
import FHIRAPI
import Foundation
@testable import Genomes
import HTTPKit
import NodeSupport
import TestSupport
import Testing

@Suite(.needsBcftools) struct ReadingTests {
    @Test func callsAreSplitTrimmedAndSorted() async throws {
        let read = try await genome(
            vcf([
                "chrM 7 . a g . . . GT 1", "chr2 10 . GTC G,GTCT 50 PASS DP=99 GT 1|2",
                "chr2 20 . CAT CGT . q10 . GT:DP 1/1:7", "chr2 30 . A G . . . GT ./.",
                "chr2 31 . A G . . . GT 0/0", "chr2 32 . A G,* . . . GT ./1",
                "chr2 33 . A G,* . . . GT 0/2", "chr2 40 . A <NON_REF> . . END=90 GT 1/1",
                "chr2 100 . A <DEL> . . END=900 GT 0/1", "chrX 5 rs1 C T . . . GT:FT 1:low",
            ]))
        #expect(
            read.calls == [
                "2:10 GTC>G 1|0", "2:12 C>CT 0|1", "2:21 A>G 1/1", "2:32 A>G ./1",
                "2:100 A><DEL> 0/1", "X:5 C>T 1", "MT:7 A>G 1",
            ])
        #expect(read.variants.map(\.type) == ["DEL", "INS", "SNP", "SNP", "DEL", "SNP", "SNP"])
        #expect(read.variants.map(\.end) == [12, 12, 21, 32, 900, 5, 7])
        #expect(read.variants.map(\.hasPassed) == [true, true, false, true, true, false, true])
        #expect(read.variants.map(\.depth) == [nil, nil, "7", nil, nil, nil, nil])
        #expect(
            read.variants.dropFirst().map(\.zygosity) == [
                "heterozygous", "homozygous", "unknown", "heterozygous", "hemizygous",
                "unknown",
            ])
        #expect(read.noCalls == 1 && read.assembly == .grch38 && read.warnings.isEmpty)
    }

    @Test func filesAreReadAsPeopleSaveThem() async throws {
        let plain = vcf(["1 5 . A G . . . GT 0/1", "1 9 . A T . . . GT 1/1"], version: "4.2")
        let forms: [[UInt8]] = [
            plain.flatMap { $0 == 0x0a ? [0x0d, 0x0a] : [$0] }, [0xef, 0xbb, 0xbf] + plain,
            plain.dropLast(), plain + [0x0a, 0x0a],
            // As bgzip writes it: in several members.
            try Gzip.compress(Array(plain[..<70])) + Gzip.compress(Array(plain[70...])),
        ]
        for form in forms {
            #expect(try await genome(form).calls == ["1:5 A>G 0/1", "1:9 A>T 1/1"])
        }
        #expect(try await refusal(Gzip.compress(plain).dropLast(9)).contains("cut off"))
        #expect(try await refusal(plain.dropLast(8)).contains("line 5: expected 10 columns"))
        #expect(try await refusal([]).contains("empty"))
        #expect(try await refusal(plain.map { $0 == 0x0a ? 0x0d : $0 }).contains("CR alone"))
        #expect(try await genome(vcf([], meta: ["##contig=<ID=1> "]) + " \n".utf8).calls == [])
    }

    @Test func otherSamplesLeaveNoTrace() async throws {
        let trio = vcf(
            ["1 5 . AT GT,A . . AC=1,3 GT 2/2 0/1 0/2", "1 777 . A T . . . GT 1/1 0/0 0/1"],
            meta: ["##PEDIGREE=<ID=child,Mother=mother>"], samples: "mother child father")
        #expect(try await refusal(trio).contains("choose one of mother, child, father"))
        #expect(try await refusal(trio, sample: "aunt").contains("no sample of this name"))
        let child = try await genome(trio, sample: "child")
        #expect(child.calls == ["1:5 A>G 0/1"])
        for trace in ["mother", "father", "777", "AC=", "\tAT\t"] {
            #expect(!child.file[...].text.contains(trace))
        }
        #expect(try await genome(child.file).variants == child.variants)
    }

    @Test(arguments: [
        ("1 5 . A G . . . GT 0/2", "ALT has 1"), ("1 5 . A,T G . . . GT 0/1", "REF is"),
        ("1 5 . A G,. . . . GT 0/1", "ALT is"), ("1 5 . A G . 0 . GT 0/1", "reserved"),
        ("1 5 . A G . . DP=1;DP=2 GT 0/1", "repeats"), ("1 5 . A G . . . GT 0/1:3", "more values"),
        ("1 5 . A G . . . GT:PL 0/0/1:1,2,3", "here 4"), ("1 1 . CA TA . . . GT 0/1", "before"),
    ])
    func version43IsCheckedStrictly(record: String, reason: String) async throws {
        let message = try await refusal(vcf(["1 1 . C T . . . GT 0/1", record]))
        #expect(message.contains("line 5: ") && message.contains(reason), "\(message)")
    }

    @Test func olderVersionsLoseOnlyWhatCannotBeRead() async throws {
        let records = [
            "1 9 . A G -1 . DP=-1 GT 0/1", "1 5 . A,T G . . . GT 0/1", "1 2 . A C . . . GT 1",
        ]
        let read = try await genome(vcf(records, version: "4.1"))
        #expect(read.calls == ["1:2 A>C 1", "1:9 A>G 0/1"])
        #expect(read.warnings.count == 1 && read.warnings[0].hasPrefix("Line 5 was left out"))
        let depth = #"##FORMAT=<ID=DP,Number=1,Type=Integer,Description="">"#
        let broken = vcf(records + ["1 20 . A C . . . GT:DP 1:x"], version: "4.1", meta: [depth])
        #expect(try await refusal(broken).contains("line 7: htslib"))
    }

    @Test func theAssemblyComesFromTheHeader() async throws {
        let cases: [([String], Assembly?)] = [
            (["##reference=file:///ref/human_g1k_v37.fasta"], .grch37),
            (["##reference=hg38"], .grch38),
            (["##reference=hg19", "##contig=<ID=chr20,length=64444167>"], .grch38), ([], nil),
        ]
        for (meta, assembly) in cases {
            #expect(try VCFFile(vcf([], meta: meta), sample: nil).header.assembly == assembly)
        }
        await #expect(throws: NodeError.self) {
            try await Genome.read(vcf([]), sample: nil, assembly: .grch37)
        }
    }

    private func files(_ folder: String) throws -> [(name: String, bytes: [UInt8])] {
        let url = try #require(SharedData.root).appendingPathComponent(folder)
        let found = try FileManager.default.contentsOfDirectory(
            at: url, includingPropertiesForKeys: nil
        )
        .filter { $0.pathExtension == "vcf" }
        try #require(!found.isEmpty)
        return try found.map { ($0.lastPathComponent, try SharedData.bytes($0)) }
    }

    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func publishedFilesAreAcceptedOrRefused() async throws {
        for (name, bytes) in try files("vcf") + files("vcf/vcf43-passed") {
            let columns = Lines(bytes[...]).first { $0.text.starts(with: "#CHROM".utf8) }
            let sample = columns?.text.fields("\t").dropFirst(9).last?.text
            #expect(try await refusal(bytes, sample: sample) == "", "\(name)")
        }
        for (name, bytes) in try files("vcf/vcf43-failed") {
            #expect(try await refusal(bytes).hasPrefix("invalid VCF at line "), "\(name)")
        }
    }

    /// The report is by vcf2fhir, for some regions of the file.
    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func variantsAgreeWithAGenomicsReport() async throws {
        let folder = try #require(SharedData.root).appendingPathComponent("vcf")
        let report = try SharedData.bytes(folder.appendingPathComponent("expected_example3.json"))
        let changes = try JSONDocument(parsing: report).root.items("contained")
            .flatMap { $0.items("component") }
            .filter { $0["code"]?.items("coding").first?["code"]?.string == "48004-6" }
            .compactMap { $0["valueCodeableConcept"]?.items("coding").first?["code"]?.string }
        let read = try await genome(
            SharedData.bytes(folder.appendingPathComponent("vcf_example3.vcf")))
        let regions = try ["X:55001-60600", "M:50001-60020"].map { try Region($0) }
        let found = read.variants.filter { regions.contains(where: $0.region.overlaps) }
        // SPDI is 0-based.
        #expect(
            found.map { "\($0.chromosome):\($0.position - 1):\($0.reference):\($0.alternate)" }
                == changes.map { change in
                    let accession = change.prefix { $0 != ":" }
                    return Chromosome.name(String(accession)) + change.dropFirst(accession.count)
                })
        #expect(found.count == 5)
    }
}
