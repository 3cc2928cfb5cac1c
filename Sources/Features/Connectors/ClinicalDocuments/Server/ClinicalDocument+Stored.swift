package import CairnKit
package import ClinicalDocumentsParser

extension ClinicalDocument {
    /// 128 bits of a hash, as a FHIR id.
    static func id(_ bytes: [UInt8]) -> String { "doc-" + "\(Digest.sha256(bytes))".prefix(32) }

    /// - Parameter patient: `Patient/id`.
    package func lineage(of patient: String) -> DocumentLineage {
        lineage(patient: patient, digest: Self.id)
    }

    /// The resources of its entries that were never stored. They have the ids of an import, so an
    /// entry is stored once whichever way it comes.
    ///
    /// - Parameter patient: `Patient/id`.
    package func newEntries(of patient: String, in records: Records) throws -> [Resource] {
        try resources(patient: patient, attachment: ("", "", 0), digest: Self.id).dropLast()
            .filter { try $0.stored(in: records) == nil }
    }

    /// `Type/id` of its other entries, unless they were deleted.
    package func storedEntries(of patient: String, in records: Records) throws -> [String] {
        try resources(patient: patient, attachment: ("", "", 0), digest: Self.id).dropLast()
            .filter { try $0.stored(in: records)?.deleted == false }.map(\.reference)
    }
}

extension ClinicalDocument.Resource {
    /// Its newest version, which may be a deletion.
    func stored(in records: Records) throws -> VersionRow? {
        guard case .relative(let type, let id, _) = ReferenceTarget(reference) else { return nil }
        return try records.index.current(type: type, fhirID: id)
    }
}
