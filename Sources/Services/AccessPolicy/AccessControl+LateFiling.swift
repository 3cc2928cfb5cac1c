import Contracts
import FHIR
package import Identity
package import LedgerCore
import NodeSupport
import RecordStore

/// Files a record under the Patient whose identifier it names, or under the patient of a record
/// that it refers to, as its write would have done had that one been there. A new version with the
/// same content carries the patient and the labels.
extension AccessControl {
    /// - Parameter officer: on whose behalf to write; `nil` for the authors of the two records.
    /// - Throws: `NodeError.forbidden` if the node may write on behalf of none of them.
    package func fileLate(_ record: Identifier, by officer: Caller? = nil) async throws {
        guard let found = try records.index.found(record: record), !found.row.deleted,
            found.data.share == nil, let source = try await filingSource(of: found)
        else { return }
        guard
            let caller = try officer ?? author(ofNewest: source.row.record)
                ?? author(ofNewest: record)
        else { throw NodeError(.forbidden, "the record's authors may no longer write") }
        _ = try await Relabelling(
            access: self, patient: source.data.subject, caller: caller, mayLower: false,
            adopted: found.row
        ).run()
    }

    /// The record whose patient it should have, if that is not its patient yet.
    private func filingSource(of found: FoundRecord) async throws -> FoundRecord? {
        let index = records.index
        let names = try index.filingSources(of: found.row)
        if found.data.subject == nil {
            let identifiers = try index.patientIdentifiers(of: found.row)
            records.unfiled.wake(
                found.row.record, for: names, identifiers: identifiers.map(\.value))
            if let patient = try index.patient(identifiedBy: identifiers) { return patient }
        }
        guard try index.found(filingSources: names).contains(where: { $0.data.subject != nil })
        else { return nil }
        let stored = try await records.open(found.row, for: .rewrite, isDecided: true)
        let resource = try stored.parsed()
        let sources = try index.found(filingSources: PatientCompartment.related(to: resource))
            .filter { $0.data.subject != nil }
        if let former = found.data.subject {
            guard Self.followsTargets(resource), sources.allSatisfy({ $0.data.subject != former })
            else { return nil }
        }
        let author = stored.sidecar.author
        let reader = try reader(ofAuthor: author)
        // The filing would reveal a record that is hidden from the author.
        for source in sources {
            if try reader?.knows(source) ?? true { return source }
            if try await isAuthor(author, of: source) { return source }
        }
        return nil
    }

    /// Whether a Provenance moves with its targets. One about a version stays with the patient of
    /// that version, and so do the node's own notes on corrections.
    private static func followsTargets(_ resource: JSONView) -> Bool {
        let tags = resource["meta"]?.items("tag") ?? []
        return resource.resourceType == "Provenance" && resource.patient == nil
            && !tags.contains { $0["system"]?.string?.hasPrefix("urn:cairn:") == true }
            && resource.items("target").allSatisfy {
                $0["reference"]?.string?.contains("/_history/") == false
            }
    }

    func isAuthor(_ person: Identifier, of found: FoundRecord) async throws -> Bool {
        try await records.open(found.row, for: .rule, isDecided: true).sidecar.author == person
    }
}
