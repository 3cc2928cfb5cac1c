import CairnKit

/// Positions on a contig: 1-based, with both ends, as in samtools.
struct Region: CustomStringConvertible, Sendable {
    let chromosome: String
    var first, last: Int

    var description: String { "\(chromosome):\(first)-\(last)" }

    func overlaps(_ other: Region) -> Bool {
        chromosome == other.chromosome && first <= other.last && other.first <= last
    }
}

extension Region {
    /// Reads `17`, `chr17:43045712` or `17:43,044,295-43,125,483`.
    init(_ text: String) throws {
        let plain = text.filter { $0 != "," && !$0.isWhitespace }.replacing("–", with: "-")
        let colon = plain.lastIndex(of: ":") ?? plain.endIndex
        let ends = plain[colon...].dropFirst().split(
            separator: "-", omittingEmptySubsequences: false)
        let isWhole = colon == plain.endIndex
        guard colon > plain.startIndex, ends.count <= 2,
            let first = isWhole ? 0 : Int(ends[0]),
            let last = ends[ends.count - 1].isEmpty ? Int.max : Int(ends[ends.count - 1]),
            first <= last
        else {
            throw NodeError(
                .badRequest, "\"\(text.prefix(60))\" is not a region",
                hint: "use 17, 17:43045712 or 17:43044295-43125483")
        }
        self.init(chromosome: Chromosome.name(String(plain[..<colon])), first: first, last: last)
    }
}
