package import AccessPolicy
import Intake
import NodeSupport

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
    package static func queue(_ document: String, patient: String, _ reader: RecordReader)
        async throws
    {
        let text =
            "\(document) is stored, but needs review: a negation, status or replacement in it was "
            + "not applied. Correct the record by hand, and discard this item."
        let input = ImportInput(Array(text.utf8), source: "document import", patient: patient)
        _ = try await reader.access.services[IntakeService.self].take(input, Note(), as: reader)
    }
}
