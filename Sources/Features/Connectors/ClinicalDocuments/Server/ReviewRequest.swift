package import CairnKit

/// A queue item that only names a stored document, since staff who read the queue may not be
/// allowed to read the document.
package enum ReviewRequest {
    private struct Note: Importer {
        let format = ImportFormat(
            name: "follow-up", title: "Follow-up: clinical document", mediaType: "text/plain",
            isText: true, hasOnePatient: true)

        func recognises(_ head: [UInt8]) -> Bool { false }

        func read(_ input: ImportInput) throws -> ImportItem {
            throw Unmappable(String(decoding: input.bytes, as: UTF8.self))
        }
    }

    /// - Parameters:
    ///   - document: `DocumentReference/id`.
    ///   - patient: a FHIR id.
    package static func queue(
        _ document: String, patient: String, _ reader: RecordReader,
        because reason: String = "a negation, status or replacement in it was not applied"
    )
        async throws
    {
        let text =
            "\(document) of Patient/\(patient) is stored, but needs review: \(reason). "
            + "Correct the record by hand, and discard this item."
        let input = ImportInput(Array(text.utf8), source: "document import", patient: patient)
        let intake = reader.access.services[IntakeService.self]
        // Each start completes all moves again, which must not reopen a discarded item.
        let trial = try await intake.take(file: input, Note(), as: reader, isDryRun: true)
        if let id = try trial.first?.result.get().queued?.id,
            try reader.records.index.current(type: "Task", fhirID: Records.queuePrefix + id) != nil
        {
            return
        }
        _ = try await intake.take(input, Note(), as: reader)
    }
}
