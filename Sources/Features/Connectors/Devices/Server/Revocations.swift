import CairnKit

/// Makes a revocation final. A Device can be edited through FHIR, but its history cannot: a key is
/// revoked once any version was deleted, not active, or another patient's.
final class Revocations: Sendable {
    private let records: Records
    /// For each Device, the version up to which all are known to be active for one patient.
    private let activeThrough = Mutex([Identifier: (version: UInt32, patient: String)]())

    init(_ records: Records) { self.records = records }

    /// The device with what its earlier versions say.
    func applied(to device: EnrolledDevice) async throws -> EnrolledDevice {
        var device = device
        let record = device.row.record
        let version = device.row.version
        let cached = activeThrough.withLock { $0[record] }
        let known = cached.flatMap { $0.patient == device.patient ? $0.version : nil } ?? 0
        guard device.isActive, known + 1 < version else { return device }
        for row in try records.index.history(record: record)
        where row.version > known && row.version < version {
            guard try await isActive(row, for: device.patient) else {
                device.wasRevoked = true
                return device
            }
        }
        activeThrough.withLock { $0[record] = (version, device.patient) }
        return device
    }

    private func isActive(_ row: VersionRow, for patient: String) async throws -> Bool {
        guard !row.deleted else { return false }
        let device = try await records.open(row, for: .rule).parsed()
        return device.hasActiveStatus && device.reference("patient")?.literal == patient
    }
}
