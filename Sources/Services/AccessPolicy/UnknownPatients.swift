import Contracts
import FHIR
import LedgerRuntime
import RecordStore
import Synchronization

/// Remembers where this member has records that name an unknown patient, since every request asks.
final class UnknownPatients: Sendable {
    /// The types that had some when `UnfiledRecords.namings` had this value.
    private let known = Mutex<(namings: Int, types: [String])?>(nil)

    func count(in records: Records, atMost limit: Int) throws -> Int {
        let namings = records.unfiled.namings.load(ordering: .acquiring)
        let last = known.withLock { $0 }.flatMap { $0.namings == namings ? $0.types : nil }
        var types: [String] = []
        var count = 0
        for type in last ?? Array(FHIRDefinitions.shared.resourceTypes) {
            let found = try records.index.namingUnknownPatients(type, limit: limit).count
            if found > 0 { types.append(type) }
            count += found
        }
        known.withLock { $0 = (namings, types) }
        return min(count, limit)
    }
}

extension AccessControl {
    /// How many records wait for a Patient whom they name by an identifier. None does at a member
    /// that registers no patients, such as an insurer.
    package func recordsAwaitingPatients(atMost limit: Int) throws -> Int {
        let count = try unknownPatients.count(in: records, atMost: limit)
        return try count == 0 || state.overlay.kind(of: member)?.hasPatients == false ? 0 : count
    }
}
