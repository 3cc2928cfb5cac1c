import CZlib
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
        ImportFormat(
            name: "vcf", title: "VCF file", mediaType: "application/octet-stream", isText: false)
    }

    func recognises(_ head: [UInt8]) -> Bool {
        (VCFFile.isCompressed(head) ? Self.start(ofGzip: head) : head)
            .trimmingPrefix([0xef, 0xbb, 0xbf]).starts(with: "##fileformat=VCF".utf8)
    }

    /// The first bytes of a stream that is cut off, which `Gzip` refuses.
    private static func start(ofGzip head: [UInt8]) -> [UInt8] {
        var (stream, input, output) = (z_stream(), head, [UInt8](repeating: 0, count: 32))
        withUnsafeMutablePointer(to: &stream) { stream in
            guard cairn_gunzip_begin(stream) == Z_OK else { return }
            defer { inflateEnd(stream) }
            input.withUnsafeMutableBufferPointer { input in
                output.withUnsafeMutableBufferPointer { output in
                    stream.pointee.next_in = input.baseAddress
                    stream.pointee.avail_in = uInt(input.count)
                    stream.pointee.next_out = output.baseAddress
                    stream.pointee.avail_out = uInt(output.count)
                    _ = inflate(stream, Z_NO_FLUSH)
                }
            }
        }
        return output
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
