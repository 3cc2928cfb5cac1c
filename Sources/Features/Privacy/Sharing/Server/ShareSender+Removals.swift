import CairnKit
import FoundationEssentials

extension ShareSender {
    /// A lost version may have labelled its record, so the share waits for the patient's review.
    func requireReviewed(_ row: VersionRow, of patient: Identifier, _ given: Given) throws {
        guard !records.index.lost.versions(of: row.record).isEmpty,
            !given.mayReach(row.record, as: .all),
            try access.services.all((any RecordLossSource).self).contains(where: {
                try $0.unreviewedLoss(ofSubject: patient) != nil
            })
        else { return }
        throw NodeError(
            .unavailable, "a share waits until its patient is reviewed at /lost-records")
    }

    /// The records that a Provenance says were removed from a patient, as far as the grantee may
    /// have them. They are another patient's now, so no version of theirs passes by to withdraw
    /// them. Their files and originals go too, although the patient's Provenance names them.
    func removed(by found: Found, _ given: Given, from patient: Identifier) async throws -> [Data] {
        guard found.row.type == "Provenance", !found.row.deleted else { return [] }
        let provenance = try await records.open(found.row, for: .rule).parsed()
        var removed: [Data] = []
        // For a study or document that was moved by an update, this is the only sign.
        var files =
            found.row.isImportNote
            ? try await records.erasure.files(of: [found.row], all: true) : []
        for entity in provenance.items("entity") {
            guard entity["role"]?.string == "removal",
                case .relative(let type, let id, _) = entity.reference("what")?.target,
                let row = try records.index.current(type: type, fhirID: id),
                try records.index.subject(of: row.record) != patient
            else { continue }
            // Under 0.5.0, an original also went with a share that began after the move.
            files += try records.imports.originals(of: [row])
            // The removal comes after a move by an update.
            for version in try records.index.places(of: row.record)
            where version.place.height <= found.place.height {
                guard try await isWithdrawn(version, given, of: patient) else { continue }
                removed.append(row.record.bytes.field)
                files += try await records.erasure.files(of: [row], all: true)
                break
            }
        }
        return try removed
            + Set(files).filter { try !records.imports.mayAccompany($0, found.row.record) }
            .map(\.record).sorted().map(\.bytes.field)
    }
}
