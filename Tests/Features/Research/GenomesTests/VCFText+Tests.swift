import Foundation
@testable import Genomes
import NodeSupport
import Testing

extension Trait where Self == ConditionTrait {
    /// Without the tool, the tests fail in CI and are skipped elsewhere.
    static var needsBcftools: Self {
        .enabled(
            if: FileManager.default.fileExists(atPath: "/usr/bin/bcftools")
                || ProcessInfo.processInfo.environment["CI"] != nil, "bcftools is not installed")
    }
}

/// A VCF file from records whose columns are separated by spaces.
func vcf(
    _ records: [String], version: String = "4.3", meta: [String] = ["##reference=GRCh38"],
    samples: String = "S1"
) -> [UInt8] {
    let table = ["#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT " + samples] + records
    let lines = ["##fileformat=VCFv" + version] + meta + table.map { $0.replacing(" ", with: "\t") }
    return Array((lines.joined(separator: "\n") + "\n").utf8)
}

func genome(_ bytes: [UInt8], sample: String? = nil) async throws -> Genome {
    try await Genome.read(bytes, sample: sample, assembly: nil)
}

/// The message with which a file is refused; empty if it is read.
func refusal(_ bytes: [UInt8], sample: String? = nil) async throws -> String {
    do { _ = try await genome(bytes, sample: sample) } catch let error as NodeError {
        return error.message
    }
    return ""
}

extension Genome {
    var calls: [String] {
        variants.map {
            "\($0.chromosome):\($0.position) \($0.reference)>\($0.alternate) \($0.genotype)"
        }
    }
}
