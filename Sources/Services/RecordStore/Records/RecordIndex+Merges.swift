import FHIR
package import LedgerCore
import SearchIndex
import Synchronization

/// Which of this member's Patients staff have merged. Nothing moves in a merge, so whatever follows
/// one asks here each time, and its undoing needs no repair. All look-ups are safe in a scope.
extension RecordIndex {
    /// More Patients than this for one person are a fault in the data.
    private static let mergedMax = 2 * PatientLink.chainMax

    /// Goes up with each merge, for caches of what follows from one.
    package var mergeCount: Int { merges.load(ordering: .acquiring) }

    /// The other Patients that merges join with this one, directly or through others.
    package func merged(with patient: VersionRow) throws -> [FoundRecord] {
        var all = [FoundRecord]()
        var seen: Set = [patient.record]
        var waiting = [patient]
        while let row = waiting.popLast(), all.count < Self.mergedMax {
            for other in try survivors(of: row) + duplicates(of: row)
            where other.data.share == nil && !other.row.deleted
                && seen.insert(other.row.record).inserted
            {
                all.append(other)
                waiting.append(other.row)
            }
        }
        return all
    }

    /// The same by `Sidecar.patient`. A copy is merged with nothing here.
    package func merged(with subject: Identifier) throws -> [Identifier] {
        try records(ofSubject: subject, type: ReplacedMark.type).flatMap { try merged(with: $0) }
            .compactMap(\.data.subject)
    }

    /// The Patients that a duplicate names as replacing it.
    package func survivors(of duplicate: VersionRow) throws -> [FoundRecord] {
        try ask { try $0.entries(duplicate.record) }.compactMap { entry in
            guard entry.parameter == ReplacedMark.survivor, case .token(_, let id) = entry.value
            else { return nil }
            return try found(type: ReplacedMark.type, fhirID: id)
        }
    }

    private func duplicates(of survivor: VersionRow) throws -> [FoundRecord] {
        // Every character of an id sorts after the space.
        let naming = try ask {
            try $0.codes(
                from: survivor.fhirID, below: survivor.fhirID + " ", of: ReplacedMark.survivor,
                types: [ReplacedMark.type])
        }
        guard !naming.isEmpty, try found(record: survivor.record)?.data.share == nil else {
            return []
        }
        return try naming.compactMap { try found(record: $0.record) }
    }
}
