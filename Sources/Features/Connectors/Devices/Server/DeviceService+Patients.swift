import CairnKit
import DevicesParser

/// What patients do with their own wearables. The ledger takes records only from staff, so the node
/// writes in a clinician's name, and the Device names the patient who enrolled it.
extension DeviceService {
    /// A watch, scales, a cuff and an oximeter, with one to spare.
    private static let ownDevicesMax = 5

    /// Stores the vital signs that Cairn knows. Thresholds are for a clinician to set.
    private static let ownPolicy: String = {
        let rules = Series.vitalSignNames.map { JSONObject(["name": $0, "action": "store"]) }
        let policy = JSONObject(["default": "drop", "rules": rules])
        return String(decoding: policy.bytes, as: UTF8.self)
    }()

    /// The Patient with this id, if that is the caller's own record at this member.
    func ownPatient(_ id: String, as reader: RecordReader) async throws -> FoundRecord {
        let row = try await reader.read(type: "Patient", id: id).row
        let own = try records.patients(ofPerson: reader.request.caller.person)
        guard own.contains(where: { $0.record == row.record }),
            let found = try records.index.found(record: row.record), found.data.share == nil
        else {
            throw NodeError(
                .forbidden, translatable("you can manage only your own devices"),
                hint: translatable("ask the care team"))
        }
        return found
    }

    func enrolOwn(name: String, patient id: String, keyPEM: String, as reader: RecordReader)
        async throws -> EnrolledDevice
    {
        let patient = try await ownPatient(id, as: reader)
        let device = try Self.deviceID(keyPEM: keyPEM)
        let turn = await turns.take([device, patient.row.reference])
        defer { turn.end() }
        try requireNew(device)
        let active = try await list(patient: id, as: reader).count { $0.isOwn && $0.isActive }
        guard active < Self.ownDevicesMax else {
            throw NodeError(
                .conflict, translatable("you cannot add more devices"),
                hint: translatable("remove one that you no longer use"))
        }
        let caller = reader.request.caller
        let author = try author(
            of: patient, preferring: nil, via: Self.ownSource, evidence: caller.evidence)
        let members = EnrolledDevice.members(
            name: name, patient: patient.row.reference, keyPEM: keyPEM, policy: Self.ownPolicy,
            isOwn: true)
        try await write([.putting("Device", id: device, members)], as: author)
        changes.step()
        return try await read(device, as: reader)
    }

    /// Revokes a device that the caller enrolled. A clinician who has set its policy relies on it,
    /// so the care team is then alerted.
    func revokeOwn(_ id: String, as reader: RecordReader) async throws -> EnrolledDevice {
        let turn = await turns.take([id])
        defer { turn.end() }
        let device = try await read(id, as: reader)
        try await requireOwn(device, as: reader)
        guard device.resource.hasActiveStatus else { return device }
        var entries = [device.entry(status: "inactive", policy: device.policyText)]
        if device.policy.raisesAlerts {
            let cause = AlertCause(
                key: "removed", words: "The patient removed this device", atMs: nowMs)
            entries.append(cause.entry(device, nowMs: nowMs))
        }
        try await write(
            entries, for: device, via: Self.ownSource, evidence: reader.request.caller.evidence)
        changes.step()
        return try await read(id, as: reader)
    }

    /// Refuses another's device, and one that staff enrolled.
    func requireOwn(_ device: EnrolledDevice, as reader: RecordReader) async throws {
        _ = try await ownPatient(device.patientID, as: reader)
        guard device.isOwn else {
            throw NodeError(
                .forbidden, translatable("only the care team can remove a device that it set up"),
                hint: translatable("ask the care team"))
        }
    }

    /// The workstation in the audit events of these writes.
    private static let ownSource = "patient's request"
}
