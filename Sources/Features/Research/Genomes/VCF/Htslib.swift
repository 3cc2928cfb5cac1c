import CairnKit
import ChildProcess

/// Reads the calls of a VCF file with htslib, through `bcftools query` in a child process.
enum Htslib {
    private static let arguments = [
        "query", "--format",
        #"%CHROM\t%POS\t%END\t%ID\t%REF\t%ALT\t%QUAL\t%FILTER[\t%GT\t%FT\t%DP\t%GQ]\n"#, "-",
    ]

    /// It holds one record at a time. The seconds suffice for the largest file on a busy node.
    private static let limits = ChildProcess.Limits(
        memoryBytes: 1 << 30, seconds: 50, outputBytes: 2 * GenomeLimits.textBytesMax)

    /// One line for each record: CHROM, POS, END, ID, REF, ALT, QUAL and FILTER, and of a sample
    /// GT, FT, DP and GQ.
    static func rows(of file: VCFFile) async throws -> [UInt8] {
        let result: ChildProcess.Result
        do {
            result = try await ChildProcess.run(
                "bcftools", arguments, input: file.text, limits: limits)
        } catch ChildProcess.Failure.notInstalled {
            throw NodeError(
                .unavailable, "this node cannot read VCF files without bcftools",
                hint: "ask its operator to install the package bcftools")
        } catch is ChildProcess.Failure {
            throw NodeError(
                .unprocessable, "htslib could not read the file within its limits",
                hint: "check the file with `bcftools view`")
        }
        // It stops at the first record that it cannot parse.
        let count = result.output.count { $0 == 0x0a }
        guard result.status != 0 || count != file.lineNumbers.count else { return result.output }
        let message = result.errors.split(separator: "\n").first { $0.hasPrefix("[E::") }
        let reason = message?.drop { $0 != " " }.prefix(200) ?? " the record cannot be parsed"
        throw VCFProblem("htslib says:" + reason)
            .error(line: file.lineNumbers.dropFirst(count).first ?? 1)
    }
}
