import FHIR
import FHIRAPI
import Intake
import NodeSupport
import RecordStore

/// VCF files for `cairn load`. One waits in the queue until a person names its patient, unless a
/// Patient has the sample's name as an identifier.
extension GenomeService: Importer {
    static let sampleSystem = "urn:cairn:sample"

    var format: ImportFormat {
        ImportFormat(name: "vcf", title: "VCF file", mediaType: "text/plain", isText: false)
    }

    func recognises(_ head: [UInt8]) -> Bool {
        head.trimmingPrefix([0xef, 0xbb, 0xbf]).starts(with: "##fileformat=VCF".utf8)
    }

    /// The intake keeps the file as it came, so `Genome.read` must refuse several samples.
    func read(_ input: ImportInput) async throws -> ImportItem {
        let turn = await turns.take(["files"])
        defer { turn.end() }
        let genome: Genome
        do {
            genome = try await Genome.read(input.bytes, sample: nil, assembly: nil)
        } catch let error as NodeError where error.hint == VCFFile.sampleHint {
            throw NodeError(error.code, error.message, hint: "use `cairn genome add --sample`")
        }
        let identifier = JSONObject(["system": Self.sampleSystem, "value": genome.sample])
        let patient = JSONObject(["resourceType": "Patient", "identifier": [identifier]])
        var item = ImportItem(patient: patient.bytes, title: "Genetic variants") { context in
            if let known = context.existing,
                try await !context.reader.genomes(of: known, digest: genome.digest).isEmpty
            {
                throw Unmappable("The patient has this genome already.")
            }
            return try GenomeRecord.entries(
                of: genome, patient: context.patient, original: context.original)
        }
        item.authority = .refers
        return item
    }
}
