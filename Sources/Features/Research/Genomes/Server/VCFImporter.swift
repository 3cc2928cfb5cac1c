import CairnKit

/// VCF files for `cairn load`. All staff can read the import queue, so nothing here sends a file
/// there: the sender names the patient, and the sample's name is not matched.
extension GenomeService: Importer {
    var format: ImportFormat {
        ImportFormat(
            name: "vcf", title: "VCF file", mediaType: "application/octet-stream", isText: false,
            mayWait: false)
    }

    func recognises(_ head: [UInt8]) -> Bool {
        let text =
            VCFFile.isCompressed(head)
            ? Inflate.start(of: head[...], .gzip, limitBytes: 32).output : head
        return text.trimmingPrefix(ByteOrderMark.utf8).starts(with: "##fileformat=VCF".utf8)
    }

    /// The intake keeps the file as it came, so `Genome.read` must refuse several samples.
    func read(_ input: ImportInput) async throws -> ImportItem {
        guard input.patient != nil else {
            throw NodeError(
                .unprocessable, "a VCF file needs its patient; name one with --patient",
                hint: "genetic data cannot wait in the import queue, which all staff can read")
        }
        let turn = await turns.take(["files"])
        defer { turn.end() }
        let genome: Genome
        do {
            genome = try await Genome.read(input.bytes, sample: nil, assembly: nil)
        } catch let error as NodeError where error.hint == VCFFile.sampleHint {
            throw NodeError(error.code, error.message, hint: "use `cairn genome add --sample`")
        }
        let patient = JSONObject(["resourceType": "Patient"])
        var item = ImportItem(patient: patient.bytes, title: "Genetic variants") { context in
            let reader = context.reader
            if let patient = context.existing,
                let known = try await GenomeReader(reader).genomes(
                    of: patient, digest: genome.digest
                ).first
            {
                // Written back unchanged, so that the import's Provenance takes its genetic class.
                let stored = try await reader.read(type: "DocumentReference", id: known.id)
                let resource = try stored.parsed()
                return [.updating(stored.row.reference, with: resource, etag: stored.row.etag)]
            }
            return try GenomeRecord.entries(
                of: genome, patient: context.patient, original: context.original)
        }
        item.authority = .refers
        return item
    }
}
