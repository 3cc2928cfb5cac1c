import ClinicalDocumentsParser
import FHIR
import LedgerCore

/// A CDA document or a patient summary. The resources of its entries must be valid.
enum DocumentEntry {
    static func run(_ bytes: [UInt8]) throws -> Bool {
        guard let format = ClinicalDocument.Format(recognising: bytes),
            let document = try? ClinicalDocument(bytes, format: format)
        else { return false }
        let resources = document.resources(
            patient: "Patient/p", attachment: ("Binary/b", "text/xml", bytes.count)
        ) { "\(Digest.sha256($0))" }
        for resource in resources.dropLast() {
            let root = try JSONDocument(parsing: resource.json.bytes).root
            if let issue = ResourceValidator().validate(root).first(where: \.isError) {
                throw BrokenPromise(issue.diagnostics)
            }
        }
        return true
    }
}
