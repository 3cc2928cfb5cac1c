import FHIR
import LedgerCore
import RecordStore
import Synchronization

/// Makes a revocation final. A Device can be edited through FHIR, but its history cannot: a key is
/// revoked once any version was deleted or not active.
final class Revocations: Sendable {
    private let records: Records
    /// For each Device, the version up to which all are known to be active.
    private let activeThrough = Mutex([Identifier: UInt32]())

    init(_ records: Records) { self.records = records }

    /// The device with what its earlier versions say.
    func applied(to device: EnrolledDevice) async throws -> EnrolledDevice {
        var device = device
        let (record, version) = (device.row.record, device.row.version)
        let known = activeThrough.withLock { $0[record] } ?? 0
        guard device.isActive, known + 1 < version else { return device }
        for row in try records.index.history(record: record)
        where row.version > known && row.version < version {
            guard try await isActive(row) else {
                device.wasRevoked = true
                return device
            }
        }
        activeThrough.withLock { $0[record] = version }
        return device
    }

    private func isActive(_ row: VersionRow) async throws -> Bool {
        guard !row.deleted else { return false }
        return try JSONDocument(parsing: try await records.open(row).served()).root.hasActiveStatus
    }
}
