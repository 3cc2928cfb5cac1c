@testable import Genomes
import NodeSupport
import Testing

@Suite(.needsBcftools) struct StructuralVariantTests {
    private static let records = [
        "1 100 . A <DEL> . . SVLEN=500 GT |0|1",
        "1 1000 . A <DEL>,<DUP:TANDEM> . . END=1300;SVLEN=-20,300 GT /1/2",
        "1 2000 . A <INS:ME:ALU> . . SVLEN=280 GT |1",
        "1 3000 . A G,<INV> . . SVLEN=.,9 GT:LAA /0|2:",
        "1 4000 . A <CN0> . . END=4100;SVLEN=. GT 0/1",
    ]

    @Test(arguments: ["4.4", "4.5"]) func lengthsAndFirstPhasesAreRead(version: String) async throws
    {
        let read = try await genome(vcf(Self.records, version: version))
        #expect(read.variants.map(\.end) == [600, 1020, 1300, 2000, 3009, 4100])
        #expect(read.variants.map(\.genotype) == ["0|1", "1/0", "0/1", "1", "0|1", "0/1"])
        #expect(read.warnings == [])
    }

    @Test func earlierVersionsPreferEND() async throws {
        let records = [
            "1 10 . A <DEL> . . END=30;SVLEN=-21 GT 0/1", "1 50 . A <DEL> . . SVLEN=-5 GT 0/1",
        ]
        #expect(try await genome(vcf(records, version: "4.2")).variants.map(\.end) == [30, 55])
    }

    @Test func aVariantTypeIsMappedOrRefused() async throws {
        func query(_ type: String) throws -> VariantQuery {
            try VariantQuery([
                "referenceName": "1", "start": "300", "end": "5000", "variantType": type,
            ])
        }
        let variants = try await genome(vcf(Self.records, version: "4.4")).variants
        let cases: [(String, [Int])] = [
            ("EFO:0030067", [600, 1020]), ("efo:0030070", [1300]), ("DUP:TANDEM", [1300]),
            ("CNV", [600, 1020, 1300]), ("INS:ME", [2000]), ("<CN0>", [4100]), ("SNV", []),
            ("cn0", [4100]), ("TRA", []), ("LINE1", []),
        ]
        for (type, ends) in cases {
            #expect(try variants.filter(query(type).matches).map(\.end) == ends, "\(type)")
        }
        #expect(try query("SO:0000159") == query("del"))
        for type in ["DLE", "EFO:0030069", "DEL,DUP", "<>"] {
            #expect(throws: NodeError.self) { try query(type) }
        }
    }
}
