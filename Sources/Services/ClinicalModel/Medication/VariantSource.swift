package import AccessPolicy
package import LedgerCore
package import RecordStore

/// A single-base variant that bears on a medicine.
package struct MarkerVariant: Sendable {
    /// Its rsID, and its place without `chr`.
    package let id, chromosome: String
    /// In GRCh37 and GRCh38.
    package let positions: [Int]
    /// On the plus strand.
    package let reference, alternate: String

    /// Reads `rs4244285 10:96541616:94781859:G:A`.
    package init?(_ text: String) {
        let parts = text.split { " :".contains($0) }.map(String.init)
        guard parts.count == 6, let older = Int(parts[2]), let newer = Int(parts[3]) else {
            return nil
        }
        id = parts[0]
        chromosome = parts[1]
        positions = [older, newer]
        reference = parts[4]
        alternate = parts[5]
    }
}

/// The service that keeps genomes.
package protocol VariantSource: Sendable {
    /// For each genome that the caller may read, how many alleles of these variants it has.
    func copies(of markers: [MarkerVariant], in patient: VersionRow, _ reader: RecordReader)
        async throws -> [(genome: Identifier, copies: Int)]
}
