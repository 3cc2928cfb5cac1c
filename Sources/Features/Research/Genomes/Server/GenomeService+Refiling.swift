import FHIR
import Intake
import LedgerCore
import NodeSupport
import RecordStore
import Threads

/// Gives a moved genome a file with its variants alone. The header and the sample's name of the
/// original may name the former patient.
extension GenomeService: Refiler {
    func refiles(_ stored: StoredVersion) throws -> Bool {
        try stored.row.type == "DocumentReference" && !GenomeRecord(stored).blocks.isEmpty
    }

    func refile(_ refiling: inout Refiling) async throws {
        let turn = await turns.take(["files"])
        defer { turn.end() }
        let (records, record) = (refiling.records, try GenomeRecord(refiling.stored))
        var variants: [Variant] = []
        for block in record.blocks {
            // Without all of its blocks, the genome stays withheld.
            guard let row = try records.index.current(type: "Binary", fhirID: block.binary),
                !row.deleted
            else { return }
            variants += try GenomeRecord.variants(in: try await records.open(row), nil)
        }
        var entries = try await BlockingPool.run { [variants] in
            let genome = Genome(anonymous: variants, assembly: record.assembly)
            return try GenomeRecord.entries(of: genome, patient: "")
        }
        let fresh = try entries.removeLast().parsed()["resource"]
        let document = try refiling.stored.parsed()
        let foreign = document.items("extension").filter {
            $0["url"]?.string?.hasPrefix(GenomeRecord.system + ":") != true
        }
        let next = document.setting([
            "extension": foreign + (fresh?.items("extension") ?? []), "content": fresh?["content"],
        ])
        try await refiling.commit(
            next, dropping: refiling.files.sorted().map { "Binary/\($0)" },
            adding: entries, contents: [:])
    }
}
