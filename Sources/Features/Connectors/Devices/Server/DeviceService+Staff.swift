import CairnKit
import DevicesParser

/// What people do with devices, through their own reader.
extension DeviceService {
    func enrol(
        name: String, patient: String, keyPEM: String, policy: String, as reader: RecordReader
    )
        async throws -> EnrolledDevice
    {
        let id = try Self.deviceID(keyPEM: keyPEM)
        _ = try NodeError.reading { try FilterPolicy(Array(policy.utf8)) }
        let owner = try await reader.read(type: "Patient", id: patient).row
        let turn = await turns.take([id])
        defer { turn.end() }
        try requireNew(id)
        let members = EnrolledDevice.members(
            name: name, patient: owner.reference, keyPEM: keyPEM, policy: policy)
        _ = try await reader.commit([.putting("Device", id: id, members)])
        changes.step()
        return try await read(id, as: reader)
    }

    static func deviceID(keyPEM: String) throws -> String {
        guard let key = DeviceKey.publicKey(pem: keyPEM) else {
            throw NodeError(
                .unprocessable, "public_key must be an Ed25519 or P-256 public key in PEM")
        }
        return DeviceKey.deviceID(key)
    }

    func requireNew(_ id: String) throws {
        guard try records.index.current(type: "Device", fhirID: id) == nil else {
            throw NodeError(
                .conflict, translatable("this key has been enrolled before"),
                hint: translatable("give the device a new key"))
        }
    }

    /// Sets the policy, which makes the caller responsible. Without one, revokes the device.
    func change(_ id: String, policy: String?, as reader: RecordReader) async throws
        -> EnrolledDevice
    {
        if let policy { _ = try NodeError.reading { try FilterPolicy(Array(policy.utf8)) } }
        let turn = await turns.take([id])
        defer { turn.end() }
        let device = try await read(id, as: reader)
        if policy == nil, !device.resource.hasActiveStatus { return device }
        guard device.isActive || policy == nil else {
            throw NodeError(.conflict, "this device is revoked", hint: "enrol it with a new key")
        }
        let entry = device.entry(
            status: policy == nil ? "inactive" : "active", policy: policy ?? device.policyText)
        _ = try await reader.commit([entry])
        changes.step()
        return try await read(id, as: reader)
    }

    func read(_ id: String, as reader: RecordReader) async throws -> EnrolledDevice {
        guard let device = try EnrolledDevice(try await reader.read(type: "Device", id: id)) else {
            throw NodeError(.notFound, "this Device is not enrolled for monitoring here")
        }
        return try await revocations.applied(to: device)
    }

    /// Those that the caller may read, the last changed first.
    func list(patient: String?, as reader: RecordReader) async throws -> [EnrolledDevice] {
        var clauses = [Self.isMonitor]
        if let patient {
            clauses.append(
                .reference(
                    parameter: "patient", anyOf: [ReferenceMatch(type: "Patient", id: patient)]))
        }
        let found = try reader.find(
            "Device", clauses, sort: .lastUpdatedDescending, limit: .max)
        var devices: [EnrolledDevice] = []
        for device in try await reader.opening(found, EnrolledDevice.init) {
            devices.append(try await revocations.applied(to: device))
        }
        return devices
    }

    /// The Observations of a device that were written after a moment, the last written first.
    ///
    /// - Returns: also whether there are more than the limit.
    func observations(
        of id: String, afterMs: Int64, atMost limit: Int, as reader: RecordReader
    ) async throws -> (newest: [StoredVersion], hasOlder: Bool) {
        let clauses: [IndexClause] = [
            .reference(parameter: "device", anyOf: [ReferenceMatch(type: "Device", id: id)]),
            .lastUpdated(anyOf: [DateMatch(.greater, lowMs: afterMs, highMs: afterMs)]),
        ]
        let found = try reader.find(
            "Observation", clauses, sort: .lastUpdatedDescending, limit: limit + 1)
        let newest = try await reader.opened(all: Array(found.prefix(limit)))
        return (newest, found.count > limit)
    }

    /// A device's open alerts that the caller may read. Not audited.
    func openAlerts(of id: String, as reader: RecordReader) throws -> [FoundRecord] {
        try alerts.open().filter {
            try DeviceAlert.device(of: $0.row.fhirID) == id
                && reader.judge($0, .read).decision.isPermitted
        }
    }

    func acknowledge(_ id: String, by clinician: JSONObject, as reader: RecordReader) async throws
        -> DeviceAlert
    {
        let turn = await turns.take([DeviceAlert.device(of: id)])
        defer { turn.end() }
        let alert = try DeviceAlert(try await reader.read(type: "Task", id: id))
        guard alert.isAlert else { throw NodeError(.notFound, "this Task is no device alert") }
        guard alert.isOpen else { return alert }
        _ = try await reader.commit([alert.acknowledgement(by: clinician)])
        return try DeviceAlert(try await reader.read(type: "Task", id: id))
    }
}
