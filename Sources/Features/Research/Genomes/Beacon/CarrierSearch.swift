import CairnKit

/// A query as people write it, with VCF's 1-based positions.
enum CarrierSearch {
    /// Beacon's parameters for `17:43045712:G:A`, `17-43045712-G-A`, `17:43045712G>A` or a region.
    static func parameters(of text: String) throws -> [String: String] {
        let pattern = /(.+)[:-]([0-9]{1,10})[:-]?([A-Za-z]+)[:>\/-]([A-Za-z]+)/
        let plain = text.prefix(BeaconRequest.bytesMax / 4).filter { $0 != "," && $0 != " " }
        if let match = plain.wholeMatch(of: pattern), let position = Int(match.2) {
            return [
                "referenceName": String(match.1), "start": "\(position - 1)",
                "referenceBases": String(match.3), "alternateBases": String(match.4),
            ]
        }
        guard let region = try? Region(text), plain.contains(":") || !plain.contains("-") else {
            throw NodeError(
                .badRequest, "\"\(text.prefix(60))\" is neither a variant nor a region",
                hint: "use 17:43045712:G:A or 17:43044295-43125483")
        }
        // An accession says which assembly is meant.
        let name = plain[..<(plain.lastIndex(of: ":") ?? plain.endIndex)]
        return [
            "referenceName": String(name), "start": "\(max(1, region.first) - 1)",
            "end": "\(min(region.last, Int(Int32.max)))",
        ]
    }
}
