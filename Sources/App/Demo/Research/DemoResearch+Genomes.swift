import CairnKit
import SampleData

extension DemoResearch {
    /// Well-known variants in GRCh38. The genotypes are made up.
    private static let panel = [
        "chr1 11796321 rs1801133 G A", "chr2 135851076 rs4988235 G A",
        "chr3 12351626 rs1801282 C G", "chr8 117172544 rs13266634 C T",
        "chr10 94781859 rs4244285 G A", "chr10 112998590 rs7903146 C T",
        "chr11 17388025 rs5219 T C", "chr12 21178615 rs4149056 T C",
        "chr16 31096368 rs9923231 C T", "chr19 44908684 rs429358 T C",
    ]
    /// Enough for a count to stand out from its noise.
    private static let genotypedVolunteers = 30

    /// Gives the main patient and some volunteers a gene panel. A repeated upload stores nothing.
    func setUpGenomes() async throws {
        try await layout.step("genomes") {
            let maren = SampleStory.patientID(.main, at: .hospital)
            try await addGenome(0, to: maren, try layout.client(.hospital))
            let institute = try layout.client(.institute)
            for number in 0..<Self.genotypedVolunteers {
                try await addGenome(number + 1, to: DemoVolunteer.id(number), institute)
            }
        }
    }

    private func addGenome(_ number: Int, to patient: String, _ client: DemoClient) async throws {
        let genotypes = ["0/1", "0/0", "0/1", "1/1", "0/1", "0/0", "0/1"]
        let records = Self.panel.enumerated().map { place, site in
            let genotype = genotypes[(number * (place % 6 + 1) + place + 1) % genotypes.count]
            return "\(site) 99 PASS . GT:DP \(genotype):\(28 + (number + 7 * place) % 25)"
        }
        let lines =
            [
                "##fileformat=VCFv4.3", "##reference=GRCh38",
                "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT PANEL-\(1_001 + number)",
            ] + records
        try await client.send(
            .post, "/api/v1/patients/\(patient)/genomes",
            lines.map { $0.replacing(" ", with: "\t") + "\n" }.joined().utf8,
            as: "application/octet-stream")
    }
}
